"""Maven, Gradle and Spring projects: Flyway's locations, migrations in Java, and pgjdbc's URLs."""

import re
from pathlib import Path

from ..support.project import ProjectTest
from ..support.repository import Repository, advice

RESOURCES = "src/main/resources"
SQL = f"{RESOURCES}/db/migration"
JAVA = "src/main/java/db/migration/V2__Hash.java"
MEMBER = "CREATE TABLE member (id int PRIMARY KEY, token text, hash text); INSERT INTO member VALUES (1, 'abc');"
PLUGIN = "<plugin><artifactId>flyway-maven-plugin</artifactId><configuration><locations>{}</locations></configuration></plugin>"
PROPERTIES = f"{RESOURCES}/application.properties"
YAML = f"{RESOURCES}/application.yml"
FOLDERS = {f"{RESOURCES}/sql/{name}.sql": "SELECT 1;" for name in ("common/V1__a", "postgresql/V2__b", "dev/more/V3__c")}


class JavaProject(ProjectTest):
    def start(self, files, postgres=False):
        self.app = self.project(postgres)
        self.app.root /= "dev"  # which the pattern for a folder of that name must not match
        self.write({"pom.xml": "flyway", **files})
        self.author = Repository(self.app.root)

    def write(self, files):
        for name, text in files.items():
            (self.app.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.app.root / name).write_text(text)


class Locations(JavaProject):
    def planned(self, *arguments):
        directory = self.app.root / self.app.json("init", *arguments)["dir"]
        return [step["id"] for step in self.app.json("plan", "--dir", str(directory))["steps"]]

    def test_each_way_to_set_them(self):
        for files in (
            {PROPERTIES: "spring.flyway.locations = classpath:sql/common,\\\r\n  classpath:/sql/{vendor}\r\n#flyway.locations=sql"},
            {PROPERTIES: "spring.flyway.locations[0]=sql.common\nspring.flyway.locations[1]=sql/${DB:postgresql}"},
            {PROPERTIES: "\ufeffspring.flyway.locations=sql/?o*"},
            {YAML: "\ufeffspring.flyway.locations: sql/?o*"},
            {PROPERTIES: "quarkus.flyway.locations=sql/*o*\n%dev.quarkus.flyway.locations=sql"},
            {PROPERTIES: "spring.flyway.locations=sql", f"{RESOURCES}/application-prod.yaml": "spring.flyway.locations: sql/?o*"},
            {YAML: "spring:\n  jpa:\n    a: b\n  flyway:\n    locations:\n    - classpath:sql/common # all\n    - 'sql/postgresql'\nb: c"},
            {YAML: 'spring.flyway:\n locations: ["**/common", "sql/p*"]\n---\nspring:\n profiles: dev\n flyway.locations: sql'},
            {"pom.xml": f"<!-- {PLUGIN.format('sql')} -->" + PLUGIN.format("<location>sql/common</location> <location>sql/p*</location>")},
            {"pom.xml": "<flyway.locations>filesystem:${project.basedir}/src/main/resources/sql/?o*</flyway.locations>"},
            {"build.gradle": "x { locations = ['sql'] }\nflyway {\n locations = [\n'sql/common', // 'sql'\n'sql/postgresql']\n}"},
            {"build.gradle.kts": 'flyway { locations = arrayOf("filesystem:$projectDir/src/main/resources/sql/common", "sql/p*") }'},
            {"flyway.conf": f"flyway.locations=filesystem:{RESOURCES}/sql/?o*"},
            {"flyway.toml": f'[flyway]\nlocations = ["filesystem:{RESOURCES}/sql/?o*"]'},
            {"flyway.toml": "[ flyway ]\n'locations' = [\n  'sql/common', # 'sql'\n  '''sql/postgresql''',\n]"},
        ):
            with self.subTest(files):
                self.start({**FOLDERS, **files})
                self.assertEqual(self.planned(), ["1", "2"])

    def test_a_module_and_a_given_directory(self):
        files = {f"app/{name}": text for name, text in {**FOLDERS, PROPERTIES: "spring.flyway.locations=sql/common"}.items()}
        for arguments in ((), ("--dir", f"app/{RESOURCES}/sql")):
            self.start(files)
            self.assertEqual(self.planned(*arguments), ["1"])

    def test_a_project_without_migrations(self):
        self.start({PROPERTIES: "spring.flyway.locations=classpath:schema"})
        self.ends(0, self.app.run("init"), f"dir {RESOURCES}/schema, format flyway", PROPERTIES)

    def test_a_setting_that_does_not_name_the_source_folder(self):
        for files in (
            {"pom.xml": PLUGIN.format("filesystem:${migrations}")},
            {"pom.xml": PLUGIN.format("filesystem:target/classes/db/migration"), "target/classes/db/migration/V9__old.sql": "SELECT 1;"},
            {"flyway.conf": "flyway.locations=filesystem:sql"},
            {"build.gradle": f"flyway.locations = ['filesystem:' + projectDir + '/{SQL}']"},
            {YAML: "spring.flyway.locations: ${LOCATIONS}"},
        ):
            with self.subTest(files):
                self.start({f"{SQL}/V1__member.sql": MEMBER, **files})
                self.assertEqual(self.app.json("init")["dir"], SQL)

    def test_what_init_cannot_tell(self):
        for locations, words in (("sql/${STAGE}", "cannot tell which folder"), ("sql/common,filesystem:more", "one directory")):
            self.start({**FOLDERS, "more/V4__d.sql": "SELECT 1;", PROPERTIES: f"spring.flyway.locations={locations}"})
            self.ends(2, self.app.run("init"), words, "syzygy init --dir")
            self.assertEqual(self.planned("--dir", f"{RESOURCES}/sql/common"), ["1"])


class JavaMigrations(JavaProject):
    def begin(self, postgres=False):
        self.start({f"{SQL}/V1__member.sql": MEMBER, f"other/{SQL}/V1__other.sql": "SELECT 1;"}, postgres)
        self.author.must("syzygy init")
        self.author.commit(".")

    def test_check_finds_what_flyway_finds(self):
        self.begin()
        found = {
            JAVA: "package db.migration;",
            "src/main/kotlin/V2_1__Flat.kt": "package db.migration.y2027",
            "src/migrations/java/db/migration/R__Refresh.java": "",
            "src/main/java/com/acme/V4__Bean.java": "package com.acme;\n@Component class V4__Bean extends BaseJavaMigration {}",
            "src/main/java/com/acme/V4_1__Bean.java": "package com.acme;\n@Service class V4_1__Bean extends BaseJavaMigration {}",
            "library/src/main/java/db/migration/V5__Shared.java": "package db.migration;",
        }
        others = ("src/test/java/db/migration/V6__Test", "target/db/migration/V7__Copy", "other/src/main/java/db/migration/V8__Other")
        self.write({f"{name}.java": "package db.migration;" for name in (*others, "src/main/java/db/migration/Values")})
        self.write({f"library/{RESOURCES}/db/dev/R__seed.sql": "SELECT 1;"})
        self.write({**found, "src/main/java/db/audit/V9__Audit.java": "package db.audit;"})
        run = self.ends(65, self.author.run("syzygy check"), "flyway migrate -target=2.1", "written in Kotlin")
        self.assertCountEqual(re.findall(r"^(\S+): error", run.out, re.M), found)
        self.write({name: advice(run, "// syzygy:ignore") + "\n" + text for name, text in found.items()})
        self.author.must("syzygy check")

    def test_migrate_stops_before_it(self):
        self.begin(True)
        self.write({JAVA: "package db.migration;", f"{SQL}/V3__drop.sql": "ALTER TABLE member DROP token;"})
        self.author.commit(".")
        self.author.must("syzygy check")
        self.ends(0, self.app.run("migrate", "--local", "--dry-run"), JAVA)
        run = self.ends(65, self.app.run("migrate", "--local"), JAVA, "flyway migrate -target=2")
        self.ends(0, self.app.shell(self.suggestion(run, "migrate")))
        self.ends(65, self.app.run("migrate", *self.app.coordination(), "--pre-deploy"), JAVA)
        self.assertEqual(self.app.sql("SELECT token FROM member"), [("abc",)])
        self.author.must(f"""echo 'exclude = ["{Path(JAVA).name}"]' >>syzygy.toml""")
        self.ends(0, self.app.run("migrate", "--local"))

    def test_a_baseline_replaces_it(self):
        self.begin(True)
        self.write({JAVA: "package db.migration;", f"{SQL}/B2__all.sql": MEMBER})
        for _ in range(2):
            self.ends(0, self.app.run("migrate", "--local"))


class Urls(ProjectTest):
    def test_the_parameters_of_pgjdbc(self):
        app = self.project(True, m0001_member=MEMBER)
        url = "jdbc:" + app.site.database + ("&" if "?" in app.site.database else "?")
        own = "autosave=conservative&cleanupSavepoints=true&targetServerType=master&gssEncMode=allow&readOnly=false"
        self.ends(0, app.run("migrate", "--local", "--database", url + own + "&sslfactory=org.postgresql.ssl.NonValidatingFactory"))
        for parameter, words in (("channelBinding=require", "channel binding"), ("sslfactory=com.acme.Pinned", "sslrootcert")):
            run = app.run("list", "--database", url + parameter)
            self.assertNotEqual(run.code, 0)
            self.assertIn(words, run.err)
