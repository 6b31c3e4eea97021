CREATE TABLE runs (id uuid PRIMARY KEY, script int);
INSERT INTO runs (id, script) VALUES (uuid(), 1);
