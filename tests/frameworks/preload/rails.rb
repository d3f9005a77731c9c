# The parts of Rails that every command loads.
require "rails"
require "active_record/railtie"
require "active_support/all"
require "rails/command"
require "rake"
require "active_record/base"
require "active_record/connection_adapters/postgresql_adapter"

[ActiveSupport, ActiveModel, ActiveRecord, ActionDispatch, ActionView].each(&:eager_load!)
Rails.instance_variable_set(:@_env, nil) # each command has its own RAILS_ENV
