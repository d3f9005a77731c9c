# One library per folder. They analyse migrations and never connect to a target database.
foreach(folder IN ITEMS sql schema effects source stage plan rules rewrite tenants)
  add_subdirectory(${folder})
endforeach()
