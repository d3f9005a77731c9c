"""The shop's queries, as Django's ORM sends them."""

import datetime
import uuid

import django
from django.conf import settings
from django.db import connection, models, transaction
from django.db.models import Avg, Case, Count, Exists, F, Max, OuterRef, Q, Subquery, Sum, Value, When, Window
from django.db.models.functions import Coalesce, Concat, ExtractYear, Length, Lower, Now, Rank, TruncMonth

settings.configure(
    INSTALLED_APPS=[__package__],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "USER": "app"}},
    USE_TZ=True,
)
django.setup()


class Customer(models.Model):
    name = models.CharField(max_length=20)
    email = models.TextField(unique=True)
    fax = models.TextField(null=True)
    profile = models.JSONField(null=True)
    joined = models.DateTimeField(auto_now_add=True)

    class Meta:
        db_table = "customers"


class Order(models.Model):
    customer = models.ForeignKey(Customer, models.CASCADE)
    code = models.IntegerField(null=True)
    total = models.DecimalField(max_digits=10, decimal_places=2)
    state = models.TextField(default="new")
    placed = models.DateTimeField(auto_now_add=True)

    class Meta:
        db_table = "orders"


class Coupon(models.Model):
    word = models.TextField()

    class Meta:
        db_table = "coupons"


def new_customer():
    return Customer.objects.create(name="Ann", email=uuid.uuid4().hex, profile={"plan": "free"})


def reports():
    orders, customers = Order.objects, Customer.objects
    theirs = orders.filter(customer=OuterRef("pk"))
    with transaction.atomic():
        customer = new_customer()
        created = orders.bulk_create([Order(customer=customer, total=total) for total in (5, 500)])
        orders.bulk_update(created, ["total", "state"])
        orders.select_for_update(skip_locked=True).filter(state="new").first()
        orders.filter(customer=customer).update(total=F("total") * 2)
        list(orders.iterator())
        customers.get_or_create(email="first", defaults={"name": "First"})
        customers.bulk_create([Customer(name="B", email="first")], update_conflicts=True, update_fields=["name"], unique_fields=["email"])
        customer.delete()
    orders.aggregate(Avg("total"), Max("placed"), paid=Sum(Case(When(state="paid", then=1), default=0)))
    orders.count()
    customers.filter(name__iexact="ann").exists()
    for rows in (
        orders.select_related("customer").order_by("-placed")[5:10],
        orders.filter(id__in=[1, 2, 3], total__range=(1, 9)).exclude(state="paid"),
        orders.filter(placed__gt=Now() - datetime.timedelta(days=7)),
        orders.filter(placed__year=2020, placed__week_day=2, placed__date__gt=datetime.date(2020, 1, 1)),
        orders.annotate(month=TruncMonth("placed")).values("month").annotate(Sum("total")).order_by("month"),
        orders.annotate(year=ExtractYear("placed")).values("year").distinct(),
        orders.annotate(rank=Window(Rank(), partition_by="customer", order_by="total")).filter(rank__lte=3),
        orders.values("state").union(customers.values("name")),
        orders.order_by("customer_id", "-placed").distinct("customer_id"),
        customers.annotate(n=Count("order", filter=Q(order__total__gt=5))).filter(n__gt=1),
        customers.filter(Exists(theirs)).annotate(last=Subquery(theirs.order_by("-placed").values("total")[:1])),
        customers.annotate(label=Concat(Lower("name"), Value(" "), Coalesce("fax", "email"), output_field=models.TextField())),
        customers.annotate(size=Length("name") + 1).order_by(F("fax").desc(nulls_last=True)),
        customers.filter(Q(profile__plan="free") | Q(profile__has_key="trial") | Q(profile__contains={"a": 1})),
        customers.filter(name__regex="^A", email__endswith=".org").prefetch_related("order_set"),
    ):
        list(rows)


OPERATIONS = {
    "new_customer": new_customer,
    "totals": lambda: list(Order.objects.values_list("total")),
    "coupons": lambda: list(Coupon.objects.all()),
    "by_code": lambda: list(Order.objects.filter(code=7).values_list("id")),
    "by_customer": lambda: list(Order.objects.filter(customer_id=1).values_list("id")),
    "reports": reports,
}


class DjangoClient:
    operations = tuple(OPERATIONS)

    def __init__(self, port, database):
        connection.settings_dict.update(PORT=port, NAME=database)

    def run(self, operation):
        """The server's error, or None."""
        try:
            OPERATIONS[operation]()
        except django.db.Error as error:
            return str(error)
        return None

    def close(self):
        connection.close()
