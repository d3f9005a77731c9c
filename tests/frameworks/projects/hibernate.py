"""Hibernate with Flyway: annotated entities, in which a required number is a primitive, and migrations in SQL."""

import functools
import os
import shutil
from pathlib import Path

from tests.e2e.support import tools
from tests.e2e.support.daemon import Daemon

from ..checkout import Checkout
from ..release import Migration
from ..schema import Column, CreateTable, Schema, Table
from . import sql
from .project import APPS, Project, build_directory, compile_models

_QUICK_START = (
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:-BytecodeVerificationRemote",
    "-Xmn64m",
    "-Xlog:disable",
)
_JAVAC = f"javac -proc:none {' '.join(f'-J{flag}' for flag in _QUICK_START)}"
_ENTITIES = "src/main/java/shop"
_MIGRATIONS = "src/main/resources/db/migration"
_SETTINGS = "src/main/resources/hibernate.properties"
_PRIMITIVES = {"integer": "int", "bigint": "long", "version": "int"}
_CLASSES = {
    "text": "String",
    "integer": "Integer",
    "bigint": "Long",
    "boolean": "Boolean",
    "numeric": "java.math.BigDecimal",
    "jsonb": "java.util.Map<String, String>",
    "timestamp": "java.time.Instant",
}
_MAPPINGS = {
    "enum": "@Enumerated(EnumType.STRING) @JdbcTypeCode(SqlTypes.NAMED_ENUM) ",
    "jsonb": "@JdbcTypeCode(SqlTypes.JSON) ",
    "version": "@Version ",
    "timestamp": "@org.hibernate.annotations.UpdateTimestamp ",
}
_HEADER = (
    "package shop;\n\nimport jakarta.persistence.*;\nimport org.hibernate.annotations.JdbcTypeCode;\nimport org.hibernate.type.SqlTypes;\n"
)


class Hibernate(Project):
    name = "hibernate"
    title = "Hibernate"
    inspects_schema = True
    migrate = f"java {' '.join(_QUICK_START)} Migrate"
    validate = f"{migrate} validate"
    read_as_strings = ()

    def install(self, root: Path) -> dict[str, str]:
        return {"CLASSPATH": f"{_server_jar()}:{tools.hibernate()}"}

    def adopt(self, daemon: Daemon) -> None:
        super().adopt(daemon)
        self.checkout.insert(_SETTINGS, "hibernate.jdbc.use_get_generated_keys=false")  # docs/java.md

    def server(self) -> list[str]:
        """The first instance saves the classes that it has loaded, so that later ones start faster."""
        archive = _server_jar().with_suffix(".jsa")
        option = "SharedArchiveFile" if archive.exists() else "ArchiveClassesAtExit"
        archive.touch()
        return ["java", *_QUICK_START, f"-XX:{option}={archive}", "Server"]

    def build(self, directory: Path) -> Checkout:
        image = super().build(directory)
        compile_models(image, f"{_ENTITIES}/*", f"{_JAVAC} -d target/classes {_ENTITIES}/*.java", "target")
        shutil.copy(image.root / _SETTINGS, image.root / "target/classes")
        return image

    def write_models(self, schema: Schema) -> None:
        shutil.rmtree(self.checkout.root / _ENTITIES, ignore_errors=True)
        for table in schema.values():
            self.checkout.write(f"{_ENTITIES}/{table.model}.java", _entity(table))

    def write_migration(self, migration: Migration, schema: Schema) -> None:
        match migration.operations:
            case [CreateTable(view)] if view.query:
                self.checkout.write(f"{_MIGRATIONS}/R__{view.name}.sql", f"CREATE OR REPLACE VIEW {view.name} AS {view.query};")
            case _:
                self.checkout.write(f"{_MIGRATIONS}/V{self.number}__change.sql", sql.script(migration))


@functools.cache
def _server_jar() -> Path:
    build = Checkout(build_directory(), {**os.environ, "CLASSPATH": tools.hibernate(), "APP": str(APPS / Hibernate.name)})
    build.must(f'{_JAVAC} -d . "$APP"/*.java; jar cf server.jar *.class')
    return build.root / "server.jar"


def _entity(table: Table) -> str:
    members = [
        *(f"public enum {one.name.title()} {{ {', '.join(one.labels)} }}" for one in table.enums),
        f"@Id @GeneratedValue(strategy = GenerationType.IDENTITY) public {_CLASSES[table.id_type]} id;",
        *map(_field, table.columns),
    ]
    body = "".join(f"  {member}\n" for member in members)
    return f'{_HEADER}\n@Entity @Table(name = "{table.name}")\npublic class {table.model} {{\n{body}}}'


def _field(column: Column) -> str:
    java_type = column.name.title() if column.labels else (_CLASSES if column.null else _CLASSES | _PRIMITIVES)[column.type]
    required = "" if column.null else "@Column(nullable = false) "
    initial = f' = "{column.default}"' if column.default else ""
    return f"{_MAPPINGS.get(column.type, '')}{required}public {java_type} {column.name}{initial};"
