USE port;
DELETE FROM calls WHERE ship = 'Ada' AND line = 1 AND day > 2;
ALTER TABLE calls DROP old;
UPDATE calls SET note = 'no row marker' WHERE ship = 'Bea' AND line = 1 AND day = 1 AND pier = 'b';
INSERT INTO readings (sensor, at, value) VALUES ('wind', '2026-01-02T00:00:00Z', 12);
