"""What is found in a RunPython operation, each beside its near miss."""

import unittest
from functools import partial
from typing import Any, Callable, Optional, Set

from syzygy_client.analysis.python.run_python import look_at


class Today:  # as a model looks that the file imports at its top
    _meta = _default_manager = objects = None
    STATE_NEW = "new"


class Operation:
    def __init__(self, code: Callable[..., Any], reverse_code: Optional[Callable[..., Any]] = None) -> None:
        self.code, self.reverse_code = code, reverse_code


def noop(apps: Any, schema_editor: Any) -> None:
    return None


def good(apps: Any, schema_editor: Any) -> None:
    from datetime import date  # noqa: F401

    Order = apps.get_model("shop", "Order")  # noqa: F841
    order_line = apps.get_model("shop.OrderLine")  # noqa: F841
    for name in ("Order", "Invoice"):
        model = apps.get_model("shop", name)  # noqa: F841


def imports(apps: Any, schema_editor: Any) -> None:
    from shop.models import Order  # noqa: F401


def imports_by_the_package(apps: Any, schema_editor: Any) -> None:
    from . import models  # noqa: F401


def imported_above(apps: Any, schema_editor: Any) -> None:
    print(Today.STATE_NEW)
    print(Today.objects)


def by_a_helper(apps: Any, schema_editor: Any) -> None:
    helper()


def helper() -> None:
    print(Today.objects)


def no_model(apps: Any, schema_editor: Any) -> None:
    from django.db.models import F  # noqa: F401
    from shop.models import STATE_NEW  # noqa: F401

    Today = apps.get_model("shop", "Today")
    print(Today.objects)


def misnames(apps: Any, schema_editor: Any) -> None:
    orders = apps.get_model("shop", model_name="Order")  # noqa: F841


def other_arguments(registry: Any, editor: Any) -> None:
    return None


def rules(code: Callable[..., Any], reverse_code: Optional[Callable[..., Any]] = noop) -> Set[str]:
    return {finding.rule for finding in look_at(Operation(code, reverse_code))}


class RunPythonTest(unittest.TestCase):
    def test_each_rule_fires_alone(self) -> None:
        self.assertEqual(rules(good), set())
        self.assertEqual(rules(good, None), {"no-way-back"})
        self.assertEqual(rules(imports), {"imported-model"})
        self.assertEqual(rules(imports_by_the_package), {"imported-model"})
        self.assertEqual(rules(imported_above), {"imported-model"})
        self.assertEqual(rules(by_a_helper), {"imported-model"})
        self.assertEqual(rules(partial(imported_above, None)), {"imported-model"})
        self.assertEqual(rules(no_model), set())
        self.assertEqual(rules(misnames), {"model-variable"})
        self.assertEqual(rules(other_arguments), {"python-arguments"})
        self.assertEqual(rules(good, imports), {"imported-model"})

    def test_the_place_is_the_line_of_the_file(self) -> None:
        (found,) = look_at(Operation(imports, noop))
        with open(__file__) as file:
            lines = file.readlines()
        self.assertIn("from shop.models import", lines[found.line - 1])
        (found,) = look_at(Operation(imported_above, noop))
        self.assertIn("Today.objects", lines[found.line - 1])

    def test_what_has_no_source_is_left_alone(self) -> None:
        self.assertEqual(rules(print), set())
        self.assertEqual(rules(lambda apps, schema_editor: None), set())


if __name__ == "__main__":
    unittest.main()
