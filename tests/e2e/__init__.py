"""A folder for each feature; `./dev test e2e_split_` runs one. support/ starts servers, and the *_oracle folders generate random cases."""
