"""An installed package beside the generated project. Its upgrade deletes a model, and then adds a field that new code needs."""

import sys
from pathlib import Path
from typing import Any

from django.apps import apps
from django.db import connection, transaction

APP = "plugin"
UPGRADE = "a package's deleted model and later addition"

_KEY = 'ForeignKey("depot.M1", CASCADE, related_name="+")'
_ID = '("id", BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID"))'
_OPERATIONS = {
    "0001_initial": f'CreateModel("Note", [{_ID}]), CreateModel("Upload", [{_ID}, ("owner", {_KEY})])',
    "0002_delete_upload": 'DeleteModel("Upload")',
    "0003_note_size": 'AddField("Note", "size", IntegerField(default=0))',
}
_MODELS = {  # by the number of migrations
    0: "",
    1: f"class Note(Model): pass\nclass Upload(Model): owner = {_KEY}",
    3: "class Note(Model): size = IntegerField(default=0)",
}


def directory_in(project: Path) -> Path:
    """Its path marks it as installed."""
    return project / "site-packages" / APP


def install(project: Path, is_upgraded: bool) -> None:
    """Requires the project's first migrations."""
    before = ("depot", "0001_initial")
    for name, operations in _OPERATIONS.items():
        path = directory_in(project) / "migrations" / f"{name}.py"
        path.unlink(missing_ok=True)
        sys.modules.pop(f"{APP}.migrations.{name}", None)
        if is_upgraded or name.startswith("0001"):
            head = "from django.db.migrations import *\nfrom django.db.models import *\nclass Migration(Migration):"
            path.write_text(f"{head}\n    dependencies = [{before}]\n    operations = [{operations}]\n")
        before = (APP, name)
    define_models(project)


def define_models(project: Path) -> None:
    """Call it whenever the project's models are defined again. There are none until the package is installed."""
    source = _MODELS[len(list(directory_in(project).glob("migrations/0*.py")))]
    apps.all_models[APP].clear()
    exec(f"from django.db.models import *\n{source}", {"__name__": f"{APP}.models"})
    apps.clear_cache()


def use(old: Any, new: Any) -> None:
    """For the model registries of two releases. Each writes a note, and deletes a customer for whom old code has uploaded something."""
    for registry in (old, new):
        with transaction.atomic():
            registry.get_model(APP, "Note").objects.create()
            customer = registry.get_model("depot", "M1").objects.latest("pk")
            if "upload" in old.all_models[APP]:
                old.get_model(APP, "Upload").objects.create(owner_id=customer.pk)
                connection.check_constraints()
            customer.delete()
            connection.check_constraints()
            transaction.set_rollback(True)
