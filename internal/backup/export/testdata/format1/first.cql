CREATE KEYSPACE port WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
USE port;
CREATE TYPE berth (quay text, at tuple<double, double>, depth decimal);

CREATE TABLE natives (
  k int PRIMARY KEY, a ascii, bi bigint, bl blob, bo boolean, da date, de decimal, do double, du duration, f float, i inet,
  s smallint, te text, ti time, ts timestamp, tu timeuuid, tn tinyint, u uuid, v varint);
INSERT INTO natives (k, a, bi, bl, bo, da, de, do, du, f, i, s, te, ti, ts, tu, tn, u, v) VALUES (
  1, 'ascii', -9223372036854775808, 0x00ff, true, '1969-12-31', 10.50, -2.5e300, 1y2d3ns, 0.25, '2001:db8::1',
  -32768, 'Göteborg "⚓"', '23:59:59.999999999', '2026-02-28T12:00:00.001Z', 5b6962dd-3f90-11f1-8b61-000000000001, -128,
  01234567-89ab-4def-8123-456789abcdef, -123456789012345678901234567890);
INSERT INTO natives (k, a, bl, te) VALUES (2, '', 0x, '');
INSERT INTO natives (k) VALUES (3);

CREATE TABLE nested (
  k text PRIMARY KEY, l list<text>, s set<text>, m map<int, text>, b berth, t tuple<int, text>,
  fl frozen<list<int>>, fb frozen<berth>, deep map<frozen<set<int>>, frozen<list<berth>>>);
INSERT INTO nested (k, l, s, m, b, t, fl, fb, deep) VALUES (
  'all', ['b', 'c'], {'', 'x'}, {-1: 'minus', 1: ''}, {quay: 'north', at: (57.7, 11.9), depth: 7.5}, (1, null),
  [3, 1], {quay: 'south'}, {{1, 2}: [{depth: 1}]});
UPDATE nested SET l = ['a'] + l, s += {'y'} WHERE k = 'all';
UPDATE nested SET l += ['d'] WHERE k = 'all';
DELETE m[1] FROM nested WHERE k = 'all';
UPDATE nested SET b.depth = 3 WHERE k = 'one field';

CREATE TABLE calls (ship text, line int, day int, pier text, flag text STATIC, tugs set<text> STATIC, tons int, old text, note text,
  PRIMARY KEY ((ship, line), day, pier)) WITH CLUSTERING ORDER BY (day DESC, pier ASC);
INSERT INTO calls (ship, line, day, pier, flag, tugs, tons, old) VALUES ('Ada', 1, 1, 'a', 'SE', {'Bo'}, 100, 'dropped');
INSERT INTO calls (ship, line, day, pier, tons) VALUES ('Ada', 1, 2, '', 200);
INSERT INTO calls (ship, line, day, pier, tons) VALUES ('Ada', 1, 3, 'a', 300);
INSERT INTO calls (ship, line, flag) VALUES ('Only static', 2, 'NO');

CREATE TABLE stamps (k int PRIMARY KEY, a int, b int);
INSERT INTO stamps (k, a) VALUES (1, 1) USING TIMESTAMP 1700000000000001;
UPDATE stamps USING TIMESTAMP -5 AND TTL 86400 SET b = 2 WHERE k = 1;
INSERT INTO stamps (k, a) VALUES (2, 1) USING TIMESTAMP 7 AND TTL 3600;
UPDATE stamps USING TIMESTAMP 1700000000000002 SET b = 2 WHERE k = 3;

CREATE TABLE readings (sensor text, at timestamp, value double, PRIMARY KEY (sensor, at)) WITH windows = {'width': '1d'};
INSERT INTO readings (sensor, at, value) VALUES ('tide', '2026-01-01T00:00:00Z', 1.5);
INSERT INTO readings (sensor, at, value) VALUES ('tide', '2026-01-03T00:00:00Z', -0.5);

CREATE TABLE empty (k int PRIMARY KEY);
