"""The advice about Java migrations and start-up works with the real Flyway."""

import os
from pathlib import Path
from urllib.parse import urlsplit

from ..support import tools
from ..support.repository import advice
from . import test_java
from .test_java import JAVA, MEMBER, PROPERTIES, RESOURCES, SQL

CLASS = """package db.migration;
import org.flywaydb.core.api.migration.*;
public class %s extends BaseJavaMigration {
  public void migrate(Context context) throws Exception {
    context.getConnection().createStatement().execute("%s");
  }
}
"""
VIEW = "CREATE OR REPLACE VIEW answer AS SELECT {} AS n;"


class RealFlyway(test_java.JavaProject):
    def flyway(self, *settings):
        *java, jars = tools.flyway()
        url = urlsplit(self.app.site.database)
        program = Path(__file__).parents[1] / "format_oracle" / "FlywayMigrate.java"
        path = os.pathsep.join((jars, "target", RESOURCES))
        address = f"jdbc:postgresql://{url.hostname}:{url.port}{url.path}"
        self.ends(0, self.app.run_program(*java, path, str(program), SQL, address, *settings))

    def test_migrate_continues_once_flyway_has_run_the_classes(self):
        classes = {
            JAVA: CLASS % ("V2__Hash", "UPDATE member SET hash = upper(token)"),
            "src/main/java/db/migration/R__Analyze.java": CLASS % ("R__Analyze", "ANALYZE member"),
        }
        self.start({**classes, f"{SQL}/V1__member.sql": MEMBER, f"{SQL}/V3__drop.sql": "ALTER TABLE member DROP token;"}, True)
        self.author.must("syzygy init")
        self.ends(0, self.app.run_program("javac", "-cp", tools.flyway()[-1], "-d", "target", *classes))
        run = self.ends(65, self.app.run("migrate", "--local"))
        self.ends(0, self.app.shell(self.suggestion(run, "migrate")))
        self.flyway("locations=db/migration", advice(run, "-target=")[1:])
        self.ends(0, self.app.run("migrate", "--local"))
        self.assertEqual(self.app.sql("SELECT * FROM member"), [(1, "ABC")])

    def test_a_deferred_drop_waits_and_its_correction_still_starts(self):
        locations, drop = "locations=db/migration", f"{SQL}/V2__drop.sql"
        self.start({f"{SQL}/V1__member.sql": MEMBER}, True)
        self.flyway(locations)
        self.author.must("syzygy init")
        self.ends(0, self.app.run("history", "adopt"))
        pre_deploy = ("migrate", "--local", "--pre-deploy")
        for column, is_rewritten in ("token", False), ("token", False), ("hash", True), ("hash", False):
            self.write({drop: f"ALTER TABLE member DROP {column};"})
            self.assertEqual("may not restart" in self.ends(0, self.app.run(*pre_deploy)).err, is_rewritten)
            self.flyway(locations)
            self.assertEqual(len(self.app.sql("SELECT token, hash FROM member")), 1)

    def test_an_old_release_starts_without_running_its_text(self):
        locations, view = "locations=db/migration/tables,db/migration/views", f"{SQL}/views/R__answer.sql"
        self.start({PROPERTIES: f"spring.flyway.{locations}", f"{SQL}/tables/V1__member.sql": MEMBER, view: VIEW.format(1)}, True)
        self.flyway(locations)
        self.author.must("syzygy init; echo 'migrates_at_startup = true' >>syzygy.toml")
        self.author.commit(".")
        self.ends(0, self.app.run("history", "adopt"))
        self.assertEqual([state for _, state in self.app.states()], ["applied"] * 2)
        self.write({view: VIEW.format(2)})
        asked = self.ends(65, self.author.run("syzygy check"))
        self.ends(0, self.app.run("migrate", "--local"))
        self.write({view: VIEW.format(1)})
        self.flyway(locations, advice(asked, "repeatableSqlMigrationPrefix="), advice(asked, "ignoreMigrationPatterns="))
        self.assertEqual(self.app.sql("SELECT n FROM answer"), [(2,)])
