"""The application of test_tenants_oracle.py, which copies it into each release. It serves every tenant that has a domain, until SIGTERM.

It prints each committed write. A failed request ends it.
"""

import itertools
import json
import os
import random
import signal
import threading

from customers.models import Domain
from django.db import connection
from django.db.models import F
from shop.models import Order

REQUEST_SECONDS = 0.25


def serve(instance: str, seeded_rows: int) -> None:
    stopped, chance = threading.Event(), random.Random(os.environ["SYZYGY_SEED"] + instance)
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    title = next(field.name for field in Order._meta.fields if field.name.startswith("title"))
    visits: dict[str, int] = {}
    for number in itertools.count():
        connection.set_schema_to_public()
        tenant = min(Domain.objects.values_list("domain", flat=True), key=lambda name: visits.get(name, -1))
        visits[tenant] = number
        connection.set_schema(tenant)
        for order in Order.objects.order_by("-pk")[:3]:  # which the other release may have written
            assert getattr(order, title) in ("draft", order.token), (tenant, order.token)
        token = f"{instance}-{number}"
        order = Order.objects.create(token=token, **{title: "draft"})
        Order.objects.filter(pk=order.pk).update(**{title: token})
        counted = f"seed-{chance.randint(1, seeded_rows)}"
        changed = Order.objects.filter(token=counted).update(points=F("points") + 1)
        print(json.dumps([tenant, token, counted if changed else None]), flush=True)
        if stopped.wait(REQUEST_SECONDS):
            return
