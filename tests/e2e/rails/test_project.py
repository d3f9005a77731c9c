"""What init, capture and check do for Rails, and what the initializer shows to it."""

import json
import shutil
import unittest
from pathlib import Path

from ..capture.case import CaptureTest, columns, mark, sql
from ..capture.projects import Rails
from ..support.diagnostics import diagnostics_in, split_arguments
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
        return self.ends(code, self.app.syzygy("split", *flags, SYZYGY_SCRATCH=self.postgres.scratch_url))

    def boot(self, code, release=None, before="", **env):
        script = f'{before}\nrequire "./config/environment"\nputs(begin\n{code}\nend.to_json)'
        return (release or self.app).run(["ruby", "-e", script], self.url, **{**PRODUCTION, **env})

    def value(self, *arguments, **options):
        return json.loads(self.ends(0, self.boot(*arguments, **options)).out.splitlines()[-1])


class Initializer(RailsTest):
    def test_each_release_sees_its_own_columns_and_defaults(self):
        self.app.write(2, "status", "rename_column :accounts, :state, :status")
        self.assertNotIn("SELECT *", self.split().err)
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
        names, query = self.value("[Account.column_names, Account.all.to_sql]", RAILS_ENV="development")
        self.assertEqual((names, "*" in query), ([*COLUMNS, "extra"], False))
        seen = self.value(f"""
            $seen = [Account.column_names]
            Class.new(ActiveRecord::Migration[7.0]) {{ def up = $seen << Account.column_names }}.migrate(:up)
            class Other < ActiveRecord::Base; self.table_name = "accounts"; end
            Other.establish_connection(ActiveRecord::DatabaseConfigurations::UrlConfig.new("production", "archive", "{other}"))
            $seen + [Account.column_names, Account.connection.columns("unlisted").map(&:name), Other.column_names]""")
        self.assertEqual(seen, [COLUMNS, [*COLUMNS, "extra"], COLUMNS, ["extra"], ["extra"]])

    def test_a_deployment_names_the_hidden_columns_that_no_migration_explains(self):
        self.app.write(2, "status", "rename_column :accounts, :state, :status")
        self.app.write(3, "drop_fax")
        self.app.write(4, "events", "rename_table :logs, :events")
        self.split("--bridge-renames", "--stage", "pre_deploy")
        self.assertNotIn("will not see", self.migrate("--pre-deploy").err)
        sql(self.url, "ALTER TABLE accounts ADD reminders integer; ALTER TABLE events ADD fax text; CREATE TABLE unlisted (extra text)")
        self.assertIn("adds them: accounts.reminders, events.fax. ", self.migrate("--pre-deploy").err)
        rollback = self.ends(0, self.first.syzygy("migrate", "--local", "--pre-deploy", database=self.url))
        self.assertNotIn("status", rollback.err)
        self.migrate()
        self.app.write(5, "plugin", "add_column :accounts, :reminders, :integer, if_not_exists: true")
        self.capture(self.app)
        self.assertIn("adds them: events.fax. ", self.migrate("--pre-deploy").err)
        self.assertIn("reminders", self.value("Account.column_names"))

    def test_a_schema_cache_dump_does_not_override_the_list(self):
        sql(self.url, "ALTER TABLE accounts ADD extra text")
        self.ends(0, self.app.run(["bin/rails", "db:schema:cache:dump"], self.url, **PRODUCTION))
        self.assertIn("name: extra", (self.app.root / "db/schema_cache.yml").read_text())
        self.assertEqual(self.value("Account.column_names"), COLUMNS)

    def test_an_application_with_partial_inserts_stores_its_own_default(self):
        sql(self.url, "ALTER TABLE accounts ALTER state SET DEFAULT 'new'")
        upgraded = 'require "./config/application"; Shop.config.active_record.partial_inserts = true'
        self.assertEqual(self.value("Account.create!(state: 'open').reload.state", before=upgraded), "open")

    def test_tests_name_their_columns_without_the_list(self):
        (self.app.root / LIST).unlink()
        self.assertIn('"accounts"."fax"', self.value("Account.all.to_sql", RAILS_ENV="test"))

    def test_it_fails_at_start_up(self):
        changed = """
            require "./config/application"
            ActiveSupport.on_load(:active_record_postgresqladapter) { undef_method :new_column_from_field }"""
        self.ends(1, self.boot("1", before=changed), "new_column_from_field, which Rails")
        (self.app.root / LIST).unlink()
        self.ends(1, self.boot("1"), "Run `syzygy capture`")


class SeveralDatabases(RailsTest):
    def test_a_tool_step_runs_in_every_environment(self):
        other = self.database()
        self.app.put(
            "config/database.yml",
            f"""
            default: &default
              adapter: postgresql
            development:
              <<: *default
            production: &live
              primary: &primary_production
                <<: *default
            # Solid Queue
              queue:
                <<: *primary_production
                url: {other}
            staging:
              <<: *live
            reporting:
              primary: *default
              standby:
                <<: *default
                replica: true
            """,
        )
        (self.app.root / "syzygy.toml").unlink()
        self.ends(0, self.app.syzygy("init"))
        self.assertIn("(production|staging)", (self.app.root / "syzygy.toml").read_text())
        self.app.write(2, "env", "add_column :accounts, Rails.env, :text")
        self.capture(self.app)
        mark(self.app.files()[-1], "pre_deploy")
        for name in ("development", "production"):
            url = self.database()
            self.ends(0, self.app.syzygy("migrate", "--local", database=url, **{**PRODUCTION, "RAILS_ENV": name}))
            self.assertIn(name, columns(url))
        self.assertEqual(columns(other), [])


class Branches(RailsTest):
    def test_an_empty_list_is_reported(self):
        self.app.put(LIST, "")
        self.ends(65, self.app.syzygy("check"), "this list is empty")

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

    def test_an_advised_and_a_marked_backfill_run_in_the_time_zone_of_rails(self):
        [(name,)] = sql(self.url, "SELECT current_database()")
        sql(self.url, f"""ALTER DATABASE "{name}" SET timezone = 'Asia/Tokyo'; INSERT INTO accounts DEFAULT VALUES""")
        self.app.write(2, "advised", 'execute "UPDATE accounts SET name = extract(hour FROM to_timestamp(0))"')
        self.app.write(3, "marked", 'execute "UPDATE accounts SET fax = extract(hour FROM to_timestamp(0))"')
        question = diagnostics_in(self.split(code=65).out)[0]
        self.ends(0, self.split(*split_arguments(question.fixes[0])), "runs in batches")
        [file] = self.app.files("*_marked.sql")
        markers = "-- syzygy:stage pre_deploy\n-- syzygy:ignore-file missed-writes because no release writes fax\n-- syzygy:backfill\n"
        file.write_text(file.read_text().replace("UPDATE accounts", markers + "UPDATE accounts"))
        self.ends(0, self.app.syzygy("check"))
        self.capture(self.app, "--check")
        self.migrate("--pre-deploy")
        self.assertEqual(sql(self.url, "SELECT name, fax FROM accounts"), [("0", "0")])
        self.assertLessEqual({("20240101000002",), ("20240101000003",)}, set(sql(self.url, self.app.history)))

    def test_a_new_capture_keeps_the_markers(self):
        def write(column):
            self.app.write(2, "fill", f'execute "UPDATE accounts SET {column} = 1 WHERE {column} IS NULL"')
            self.app.write(3, "add", f"add_column :logs, :{column}, :text")

        write("name")
        self.capture(self.app)
        markers = ["-- syzygy:backfill background\n-- syzygy:depends none\n", "-- syzygy:tool\n"]
        marked = {file: text + "-- syzygy:stage pre_deploy\n" for file, text in zip(self.app.files()[-2:], markers, strict=True)}
        for file, text in marked.items():
            file.write_text(text + file.read_text())
        write("fax")
        self.app.syzygy("split", SYZYGY_SCRATCH=self.postgres.scratch_url)
        for file, text in marked.items():
            self.assertIn("fax", file.read_text())
            self.assertIn(text, file.read_text())

    def test_code_that_differs_in_production_is_a_tool_step(self):
        self.app.write(2, "env", "add_column :logs, :a, :boolean, default: Rails.env.development?")
        self.app.write(3, "job", "add_column :logs, :b, :text\nStruct.new(:perform_later).new.perform_later")
        self.app.write(4, "guard", "add_column :accounts, :c, :text unless account.column_names.include?('c')")
        self.ends(0, self.capture(self.app), "uses Rails.env", "uses perform_later", "column_names.include? in Ruby")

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
        self.app.put("app/models/log.rb", "class Log < ActiveRecord::Base\n  self.ignored_columns += %w[name]\nend\n")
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
