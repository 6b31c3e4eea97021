ALTER TABLE runs ADD note text;
CREATE INDEX ON runs (note);
INSERT INTO runs (id, script) VALUES (uuid(), 2);
