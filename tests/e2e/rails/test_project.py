"""What init, capture and check do for Rails, and what the initializer shows to it."""

import json
import shutil
import unittest
from pathlib import Path

from ..capture.case import CaptureTest, columns, sql
from ..capture.projects import Rails
from ..support.processes import ScratchDirectory
from ..support.repository import Repository

LIST = "db/syzygy_columns.jsonl"
INITIALIZER = "config/initializers/syzygy_columns.rb"
TABLES = """
    create_table(:accounts) { |t| t.text :name; t.text :fax, index: true; t.string :state, default: "open"; t.interval :term, default: "P1D" }
    create_table(:logs) { |t| t.references :account, foreign_key: true }"""
COLUMNS = ["id", "name", "fax", "state", "term"]
PRODUCTION = {"RAILS_ENV": "production", "SECRET_KEY_BASE": "test"}


class RailsTest(CaptureTest):
    """Every test branches from the same first release."""

    first = None

    def setUp(self):
        super().setUp()
        if RailsTest.first is None:
            scratch = ScratchDirectory("release")
            unittest.addModuleCleanup(scratch.close)
            project = Rails(Path(scratch.path))
            project.create()
            project.put(".gitignore", "log\ntmp\n")
            project.put("app/models/account.rb", "class Account < ActiveRecord::Base\nend\n")
            project.write(1, "tables", TABLES)
            self.ends(0, project.syzygy("init"), INITIALIZER)
            self.capture(project)
            Repository(project.root).commit(".")
            RailsTest.first = project
        self.app, self.url = Rails(Path(self.site().path("project"))), self.database()
        shutil.copytree(self.first.root, self.app.root)
        self.author = Repository(self.app.root)
        self.author.must("git switch -qc change")
        self.migrate()

    def migrate(self, *flags):
        return self.ends(0, self.app.syzygy("migrate", "--local", *flags, database=self.url))

    def split(self, *flags, code=0):
        return self.ends(code, self.app.syzygy("split", *flags, SYZYGY_SCRATCH=self.postgres.url))

    def boot(self, code, release=None, before="", **env):
        script = f'{before}\nrequire "./config/environment"\nputs(begin\n{code}\nend.to_json)'
        return (release or self.app).run(["ruby", "-e", script], self.url, **{**PRODUCTION, **env})

    def value(self, *arguments, **options):
        return json.loads(self.ends(0, self.boot(*arguments, **options)).out.splitlines()[-1])


class Initializer(RailsTest):
    def test_each_release_sees_its_own_columns_and_defaults(self):
        self.app.write(2, "status", "rename_column :accounts, :state, :status")
        self.split()
        self.migrate("--pre-deploy")
        seen = "Account.create!.attributes.except('id').compact"
        self.assertEqual(self.value(seen, self.first), {"state": "open", "term": 86400})
        finish = "system(ENV['SYZYGY'], 'migrate', '--local', exception: true)"
        self.assertEqual(
            self.value(f"Account.first; {finish}; Account.transaction {{ Account.first; {seen} }}"), {"status": "open", "term": 86400}
        )
        self.assertNotIn("state", columns(self.url))

    def test_a_renamed_table_keeps_its_key_and_takes_one_answer(self):
        self.app.write(2, "customers", "rename_table :accounts, :customers")
        asked = self.split(code=65).out
        self.assertEqual(asked.count("self.table_name"), 1, asked)
        self.split("--bridge-renames", "--stage", "pre_deploy")
        self.migrate("--pre-deploy")
        self.assertEqual(sql(self.url, "SELECT viewname FROM pg_views WHERE schemaname = 'public'"), [("accounts",)])
        self.assertEqual(self.value("Account.find(Account.create!.id).state", self.first), "open")
        self.migrate()
        self.assertEqual(sql(self.url, "SELECT last_value FROM customers_id_seq"), [(1,)])

    def test_development_migrations_and_other_databases_see_every_column(self):
        sql(self.url, "ALTER TABLE accounts ADD extra text; CREATE TABLE unlisted (extra text)")
        other = self.database()
        sql(other, "CREATE TABLE accounts (extra text)")
        self.assertEqual(self.value("Account.column_names", RAILS_ENV="development"), [*COLUMNS, "extra"])
        seen = self.value(f"""
            $seen = [Account.column_names]
            Class.new(ActiveRecord::Migration[7.0]) {{ def up = $seen << Account.column_names }}.migrate(:up)
            class Other < ActiveRecord::Base; self.table_name = "accounts"; end
            Other.establish_connection(ActiveRecord::DatabaseConfigurations::UrlConfig.new("production", "archive", "{other}"))
            $seen + [Account.column_names, Account.connection.columns("unlisted").map(&:name), Other.column_names]""")
        self.assertEqual(seen, [COLUMNS, [*COLUMNS, "extra"], COLUMNS, ["extra"], ["extra"]])

    def test_a_schema_cache_dump_does_not_override_the_list(self):
        sql(self.url, "ALTER TABLE accounts ADD extra text")
        self.ends(0, self.app.run(["bin/rails", "db:schema:cache:dump"], self.url, **PRODUCTION))
        self.assertIn("name: extra", (self.app.root / "db/schema_cache.yml").read_text())
        self.assertEqual(self.value("Account.column_names"), COLUMNS)

    def test_it_fails_at_start_up(self):
        changed = """
            require "./config/application"
            ActiveSupport.on_load(:active_record_postgresqladapter) { undef_method :new_column_from_field }"""
        self.ends(1, self.boot("1", before=changed), "new_column_from_field, which Rails")
        (self.app.root / LIST).unlink()
        self.ends(1, self.boot("1"), "Run `syzygy capture`")


class Branches(RailsTest):
    def test_an_uncaptured_migration_and_an_outdated_list_are_reported(self):
        self.app.write(2, "colour")
        self.app.put("spec/migrations/20240101000009_colour_spec.rb", "")
        self.ends(65, self.app.syzygy("check"), "db/migrate/20240101000002_colour.rb", "not captured", "1 problem")
        self.assertNotIn("only if the previous release", self.split().out)
        self.author.must(f"git restore {LIST}")
        self.ends(65, self.app.syzygy("check"), "lacks the new column accounts.colour")
        self.assertIn(f"{LIST} is outdated", self.capture(self.app, "--check", code=1).out)
        self.capture(self.app)
        self.ends(0, self.app.syzygy("check"))

    def test_a_hotfix_overtakes_a_migration_of_main(self):
        self.app.write(2, "colour")
        self.capture(self.app)
        self.author.commit(".")
        self.author.must("git branch -f main; git switch -qc hotfix HEAD~")
        self.app.write(3, "hotfix", "add_column :logs, :token, :text")
        self.split()
        self.migrate()
        self.author.commit(".")
        self.author.must("git merge -q --no-edit main")
        self.assertEqual([file.name for file in self.app.files()[-2:]], ["20240101000002_colour.sql", "20240101000003_hotfix.sql"])
        self.migrate()
        self.assertIn("colour", columns(self.url))

    def test_an_earlier_migration_makes_capture_start_again(self):
        self.app.write(3, "drop_logs", "drop_table :logs")
        self.capture(self.app)
        self.app.write(2, "unlink_logs", "remove_foreign_key :logs, :accounts")
        self.split()
        self.migrate()

    def test_guards_hold_in_a_database_that_differs(self):
        sql(self.url, "ALTER TABLE accounts ADD phone text; DROP INDEX index_accounts_on_fax")
        self.app.write(2, "phone", "add_column :accounts, :phone, :text,\n  if_not_exists: true")
        self.app.write(3, "index", "remove_index :accounts, :fax, if_exists: true")
        self.split()
        self.migrate()
        self.capture(self.app, "--check")


class ExistingProject(RailsTest):
    def setUp(self):
        super().setUp()
        self.author.must(f"git rm -q {LIST} {INITIALIZER}; git commit -qm released; git branch -f main")

    def test_only_a_branch_that_would_break_is_stopped(self):
        self.app.write(2, "colour")
        self.assertIn("syzygy drift", self.split().err)
        self.app.write(3, "drop_name", "remove_column :accounts, :name")
        self.author.must("git add sql-migrations; git commit -qm colour; git branch -f main")
        self.assertIn('self.ignored_columns += ["name"]', self.split(code=65).out)
        self.app.put("app/models/account.rb", "class Account < ActiveRecord::Base\n  self.ignored_columns += %w[\n name\n]\nend\n")
        self.ends(0, self.app.syzygy("check"))

    def test_a_rename_needs_the_list_one_release_ahead(self):
        self.ends(0, self.app.syzygy("init"), INITIALIZER, "syzygy drift")
        self.ends(2, self.app.syzygy("init"), "already exists")
        self.app.write(2, "status", "rename_column :accounts, :state, :status")
        self.assertIn("one release ahead", self.split(code=65).out)
        self.author.must(f"git add {INITIALIZER}; git commit -qm list; git branch -f main")
        self.ends(0, self.app.syzygy("check"))
