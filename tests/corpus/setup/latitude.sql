CREATE ROLE latitude_app;
