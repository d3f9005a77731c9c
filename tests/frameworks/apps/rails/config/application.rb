require "rails"
require "active_record/railtie"

module Shop
  class Application < Rails::Application
    config.load_defaults 7.2
    config.eager_load = false
    config.enable_reloading = false
    config.logger = Logger.new($stderr)
    config.log_level = :warn
    config.active_record.dump_schema_after_migration = !Rails.env.production?
  end
end
