# Serves the requests that tests/frameworks/README.md describes.
require_relative "config/environment"
abort "RAILS_ENV must be production" unless Rails.env.production?

LOADED = {}

def perform(step, id)
  model = step["model"].constantize
  key = { step["key"] => id }.compact
  return model.create!(step["values"].merge(key)).id if step["action"] == "insert"
  return model.upsert(step["values"], unique_by: step["key"], returning: :id).first["id"] if step["action"] == "upsert"

  row = LOADED.delete([model, id]) || (step["key"] == "id" ? model.find(id) : model.find_by(key))
  case step["action"]
  when "read" then row&.attributes
  when "load" then (LOADED[[model, id]] = row).id
  when "update" then (row || model.new(key)).update!(step["values"])
  when "delete" then row.destroy!.id
  end
end

def serve(steps)
  work = proc { steps.each_with_object([]) { |step, results| results << perform(step, step["id"] || results.first) } }
  { results: steps.first["action"] == "read" ? work.call : ActiveRecord::Base.transaction(&work) }
rescue ActiveRecord::StaleObjectError # a migration's update_all increments lock_version
  retry
rescue StandardError => error
  { error: "#{error.class}: #{error.message}" }
end

$stdout.sync = true
puts({ version: "Rails #{Rails.version}" }.to_json)
$stdin.each_line { |line| puts Rails.application.executor.wrap { serve(JSON.parse(line)) }.to_json }
