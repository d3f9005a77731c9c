# frozen_string_literal: true

# Written by `syzygy init`. Commit it unchanged.
#
# During a deployment, a table has the columns of two releases, and temporary ones. Active Record would cache them all,
# and fail once one is dropped. This shows it only the columns, defaults and primary keys of its own release, which
# `syzygy capture` lists in db/syzygy_columns.jsonl. Types, and tables that are not listed, still come from the database.
require "json"

module SyzygyColumns
  LIST = "db/syzygy_columns.jsonl"

  # Positions in a row of the adapter's catalog query. Rails 7.1 inserted the identity.
  NAME = 0
  DEFAULT = 2
  FLAGS = (ActiveRecord.version >= Gem::Version.new("7.1.a") ? { "identity" => 8, "generated" => 9 } : { "generated" => 8 }).freeze

  module Adapter
    def columns(tables, *)
      syzygy_filter(tables, super) { |live, listed| live.select { |column| listed.key?(column.name) } }
    end

    # The view that stands in for a renamed table has no key of its own.
    def primary_keys(tables)
      syzygy_filter(tables, super) do |live, listed|
        keys = listed.values.select { |column| column["primary_key"] }.sort_by { |column| column["primary_key"] }
        keys.empty? ? live & listed.keys : keys.map { |column| column["column"] }
      end
    end

    private

    def new_column_from_field(table, field, *rest)
      listed = SyzygyColumns.of(self, table)&.[](field[NAME])
      return super unless listed

      field = field.dup
      field[DEFAULT] = listed["default"]
      FLAGS.each { |flag, position| field[position] = listed[flag] if listed[flag] }
      super(table, field, *rest)
    end

    # After 8.1, Rails also asks about several tables at once.
    def syzygy_filter(tables, live, &filter)
      return live.to_h { |table, own| [table, syzygy_filter(table, own, &filter)] } if tables.is_a?(Array)

      listed = SyzygyColumns.of(self, tables)
      listed ? yield(live, listed) : live
    end
  end

  # A data migration must see the columns that a later migration drops, or it would read nil from them. This covers
  # migrations that something other than a db: task runs.
  module Migration
    def exec_migration(connection, *)
      SyzygyColumns.suspend(connection) { super }
    end
  end

  class << self
    def wanted?
      tasks = defined?(Rake.application) ? Rake.application.top_level_tasks : []
      !Rails.env.development? && !Rails.env.test? && tasks.none?(/(\A|:)db:/)
    end

    def install
      unsupported("enumerate_columns_in_select_statements") if ActiveRecord::VERSION::MAJOR < 7
      @tables = read_list
      ignore_schema_cache_dump
      ActiveSupport.on_load(:active_record_postgresqladapter) { SyzygyColumns.override(self, Adapter) }
      ActiveSupport.on_load(:active_record) do
        self.enumerate_columns_in_select_statements = true # a prepared SELECT * fails when a column is added or dropped
        SyzygyColumns.override(ActiveRecord::Migration, Migration)
      end
      Rails.application.config.after_initialize { verify }
    end

    def override(target, overrides)
      names = overrides.instance_methods + overrides.private_instance_methods
      names.grep_v(/\Asyzygy_/).each do |name|
        unsupported("#{target}##{name}") unless target.method_defined?(name) || target.private_method_defined?(name)
      end
      target.prepend(overrides)
    end

    # The table's listed columns by name, or nil.
    def of(adapter, table)
      return if @suspended || !primary_database?(adapter.pool.try(:db_config))

      name = table.to_s.delete('"')
      schemas = name.include?(".") ? [] : adapter.schema_search_path.delete('"').split(",")
      names = schemas.map { |schema| "#{schema.strip}.#{name}" } << name
      names.filter_map { |one| @tables[one.delete_prefix("public.")] }.first
    end

    def suspend(connection)
      outer, @suspended = @suspended, true
      forget_columns(connection)
      yield
    ensure
      @suspended = outer
      forget_columns(connection)
    end

    private

    def read_list
      columns = Rails.root.join(LIST).readlines(encoding: "UTF-8").map { |line| JSON.parse(line) }
      columns.group_by { |column| column["table"] }.transform_values { |own| own.to_h { |column| [column["column"], column] } }
    rescue SystemCallError, JSON::ParserError => error
      raise "Cannot read #{LIST} (#{error.message}). Run `syzygy capture`, and deploy that file with the application."
    end

    # A dump holds the columns that existed when it was written, and bypasses the adapter.
    def ignore_schema_cache_dump
      if defined?(ActiveRecord::ConnectionAdapters::SchemaReflection)
        ActiveRecord::ConnectionAdapters::SchemaReflection.use_schema_cache_dump = false
      elsif Rails.root.join("db/schema_cache.yml").exist?
        raise "db/schema_cache.yml would override #{LIST}. Delete the schema cache dump."
      end
    end

    # Runs the load hooks now, so that an unsupported Rails fails at start-up instead of in a request.
    def verify
      require "active_record/base"
      require "active_record/connection_adapters/postgresql_adapter"
      unsupported("the PostgreSQL adapter's load hook") unless ActiveRecord::ConnectionAdapters::PostgreSQLAdapter < Adapter
    end

    # Or one of its replicas or shards. Another database may have different tables under the same names.
    def primary_database?(config)
      return false unless config

      config.name.to_s.start_with?("primary") || config.database == ActiveRecord::Base.configurations.find_db_config(Rails.env)&.database
    end

    def forget_columns(connection)
      connection.schema_cache.clear!
      ActiveRecord::Base.descendants.select { |model| model.name && !model.abstract_class? }.each(&:reset_column_information)
    end

    def unsupported(what)
      raise "#{__FILE__} needs #{what}, which Rails #{Rails.version} lacks. Use Rails 7 or later. " \
            "For a newer Rails, upgrade Syzygy, delete this file and run `syzygy init`."
    end
  end
end

SyzygyColumns.install if SyzygyColumns.wanted?
