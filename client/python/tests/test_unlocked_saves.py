"""Which saves and updates of a data migration are reported. Each example is the body of a function, whose reported lines end with "# lost"."""

import runpy
import tempfile
import textwrap
import unittest
from pathlib import Path

from syzygy_client.analysis.python.unlocked_saves import unlocked_saves

HEAD = """
import itertools
def chunks(rows):
    yield list(rows[:10])
    yield from chunks(rows[10:])
def code(apps, row):
    model = apps.get_model("shop", "Order")
"""


class UnlockedSavesTest(unittest.TestCase):
    def check(self, *bodies, gets_row=False, is_atomic=True, new_models=frozenset(), tail=""):
        for body in bodies:
            with self.subTest(body), tempfile.TemporaryDirectory() as directory:
                text = f"{HEAD}{textwrap.indent(body, '    ')}\n{tail}\n"
                path = Path(directory, "migration.py")
                path.write_text(text)
                saves = unlocked_saves(runpy.run_path(str(path))["code"], gets_row, is_atomic, new_models)
                marked = [number for number, line in enumerate(text.splitlines(), 1) if line.endswith("# lost")]
                self.assertEqual([save.line for save in saves], marked)

    def test_rows_that_were_read(self):
        self.check(
            "for order in model.objects.all(): order.save()  # lost",
            "model.open.get().save(update_fields=['total'])  # lost",
            "order, _ = model.objects.get_or_create()\norder.save()  # lost",
            "for n, order in enumerate(itertools.chain(model.objects.all())): order.save()  # lost",
            "for order in Paginator(model.objects.all(), 9).page(1).object_list: order.save()  # lost",
            "[order.save() for order in model.objects.iterator()]  # lost",
            "by_id = {order.pk: order for order in model.objects.all()}\nby_id[1].save()  # lost",
            "try: order = model.objects.get()\nexcept Exception: order = model()\norder.save()  # lost",
            "order = model.objects.first()\nif not order: order = model()\norder.save()  # lost",
            "model.objects.get().invoice.save('a.pdf', content)  # lost",
        )

    def test_bulk_update(self):
        self.check(
            "batch = []\nfor order in model.objects.all():\n  model.objects.bulk_update(batch, ['n'])  # lost\n  batch.append(order)",
            "for part in chunks(model.objects.all()): model.objects.bulk_update(objs=part, fields=['n'])  # lost",
            "model.objects.bulk_update([model(pk=pk, n=n + 1) for pk, n in model.objects.values_list()], ['n'])  # lost",
            "for part in chunks(model.objects.select_for_update()): model.objects.bulk_update(part, ['n'])",
            "model.objects.bulk_update([model(pk=1, n=2)], ['n'])",
        )

    def test_new_rows_and_other_things(self):
        self.check(
            "for order in model.objects.all(): model(id=order.id, note=order.note).save()",
            "order = model.objects.get()\norder = order.lines.create()\norder.save()",
            "for order in model.objects.all():\n  order.pk = None\n  order.save()",
            "model.objects.get().save(force_insert=True)",
            "thumbnail(model.objects.get().photo).save(buffer, 'PNG')",
            "model.objects.get().invoice.save('a.pdf', content, save=False)",
            "unknown().save()",
        )
        self.check("model.objects.get().save()", new_models={"order"})

    def test_a_lock_covers_only_its_own_rows(self):
        self.check(
            "for order in model.objects.select_for_update().filter():\n  order.save()\n  order.customer.save()  # lost",
            "for order in model.objects.select_for_update(): order.save()\nfor order in model.objects.all(): order.save()  # lost",
            "for order in model.objects.all():\n  order = model.objects.select_for_update().get(pk=order.pk)\n  order.save()",
            "order = model.objects.get()\norder.refresh_from_db(from_queryset=model.objects.select_for_update())\norder.save()",
            "model.objects.select_for_update().select_related('customer').get().customer.save()",
            "model.objects.select_related('customer').select_for_update(of=['self']).get().customer.save()  # lost",
        )
        self.check("row.save()\nrow.invoice.save('a.pdf', content)\nrow.customer.save()  # lost", gets_row=True)
        self.check("for line in row.lines.all(): line.save()  # lost\nrow.lines.select_for_update().get().save()", gets_row=True)

    def test_a_lock_ends_with_its_transaction(self):
        body = "with transaction.atomic():\n  order = model.objects.select_for_update().get()\n  order.save()\norder.save()"
        self.check(body)
        self.check(f"{body}  # lost", is_atomic=False)

    def test_rows_that_pass_through_a_library_or_a_callback(self):
        self.check(
            "import itertools as tools\nfor order in tools.islice(model.objects.all(), 9): order.save()  # lost",
            "for order in Paginator(object_list=model.objects.all(), per_page=9).page(1): order.save()  # lost",
            "for order in getattr(model, manager).all(): order.save()  # lost",
            "def fix(order): order.save()  # lost\nlist(map(fix, model.objects.all()))",
            "batch = []\nwhile more():\n  model.objects.bulk_update(batch, ['n'])  # lost\n  batch = list(model.objects.all())",
            "for order in Paginator(model.objects.select_for_update(), 9).page(1).object_list: order.save()",
            "for order in model.objects.all(): model.tags.through(order=order).save()",
            "for order in model.objects.all(): build_invoice(order=order).save()",
        )

    def test_a_row_that_get_or_create_has_created(self):
        start = "order, is_new = model.objects.get_or_create()\n"
        self.check(
            f"{start}if is_new: order.save()\nelse: order.save()  # lost\norder.save()  # lost",
            f"{start}if not is_new: order.save()  # lost\nelse: order.save()",
            f"{start}order = model.objects.get()\nif is_new: order.save()  # lost",
            f"{start}is_new = True\nif is_new: order.save()  # lost",
        )

    def test_update_with_values_of_an_unlocked_row(self):
        loop, own = "for order in model.objects.all():\n  ", "model.objects.filter(pk=order.pk)"
        self.check(
            *(
                f"{loop}{own}.update({values})  # lost"
                for values in (
                    "note=order.note.strip()",
                    "note=f'{order.note}!'",
                    "note=', '.join(order.tags)",
                    "total=Decimal(order.cents) / 100",
                    "state=STATES[order.kind]",
                    "state=STATES.get(order.kind)",
                    "state='paid' if order.total else 'open'",
                    "count=order.lines.filter().count()",
                    "**{name: getattr(order, name)}",
                )
            ),
            f"{loop}note = clean(text=order.note)\n  rows = {own}\n  rows.update(note=note)  # lost",
            f"{loop}changes = {{}}\n  changes.update(note=order.note)\n  {own}.update(**changes)  # lost",
            f"{loop}Line.objects.filter(order=order).update(note=order.note)  # lost",
            f"def fix(key, note): model.objects.filter(id=key).update(note=note)  # lost\n{loop}fix(order.id, order.note)",
            "for key, note in model.objects.values_list('id', 'note').iterator(): model.objects.filter(id=key).update(note=note)  # lost",
            "for order in model.objects.values(): model.objects.filter(id=order['id']).update(note=order['note'])  # lost",
            f"order = model.objects.get()\n{own}.update(n=order.n + 1)  # lost",
        )

    def test_update_that_undoes_nothing(self):
        loop, own = "for order in model.objects.all():\n  ", "model.objects.filter(pk=order.pk)"
        locked = "for order in model.objects.select_for_update():\n  "
        self.check(
            f"{locked}{own}.update(note=order.note.strip(), year=order.day.year)",
            f"{locked}{own}.update(total=sum(line.price for line in order.lines.all()))",
            f"{loop}order = model.objects.select_for_update().get(pk=order.pk)\n  {own}.update(note=order.note)",
            f"{loop}{own}.update(note=Trim('note'), n=F('n') + 1, code=uuid4(), number=f'A{{order.pk}}')",
            f"{loop}{own}.update(total=Subquery(Line.objects.values('price')), n=Line.objects.filter(order=OuterRef('pk')).values('n'))",
            f"{loop}model.objects.filter(pk=order.pk, note=order.note).update(note=order.note.strip())",
            f"{loop}model.objects.filter(pk=order.pk, note=order.note).update(slug=slugify(order.note))",
            f"owner = User.objects.get()\n{loop}{own}.update(owner=owner, payer_id=owner.id)",
            f"{loop}order.data.update(note=order.note)",
            "for key in model.objects.values_list('pk', flat=True): model.objects.filter(pk__in=[key]).update(code=str(key))",
            "model.objects.update(currency=Shop.objects.get().currency)",
        )
        self.check("model.objects.filter(pk=row.pk).update(note=row.note.strip())", gets_row=True)
        body = f"with transaction.atomic():\n  order = model.objects.select_for_update().get()\n{own}.update(n=order.n + 1)"
        self.check(f"{body}  # lost", is_atomic=False)

    def test_a_long_expression_hides_nothing(self):
        self.check("text = " + " + ".join(["name"] * 300) + "\nmodel.objects.get().save()  # lost")

    def test_other_functions(self):
        self.check("def fix(order): order.save()  # lost\nfix(model.objects.get())", "def fix(order): order.save()\nfix(model())")
        self.check("Tools.fix(order=model.objects.get())", tail="class Tools:\n  @staticmethod\n  def fix(order): order.save()  # lost")
        self.check("", tail="code = (1,\n  lambda apps, editor: apps.get_model('a.B').objects.get().save())[1]  # lost")


if __name__ == "__main__":
    unittest.main()
