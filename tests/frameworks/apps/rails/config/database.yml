development:
  adapter: postgresql
production:
  adapter: postgresql
