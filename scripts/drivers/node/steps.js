// Takes the steps of ../README.md with the Node driver.
const assert = require('node:assert');
const fs = require('node:fs');
const readline = require('node:readline');
const { Client, types } = require('cassandra-driver');

const insertTug = 'INSERT INTO harbour.tugs (id, name, pull) VALUES (?, ?, ?)';
const range = (first, end) => Array.from({ length: end - first }, (_, i) => Number(first) + i);
const tug = id => [id, `tug ${id}`, -id];
let client;

const steps = {
  async connect(host, username, password, ca) {
    await client?.shutdown();
    client = new Client({
      contactPoints: [host],
      localDataCenter: 'datacenter1',
      queryOptions: { consistency: types.consistencies.localQuorum, isIdempotent: true, prepare: true, fetchSize: 1000 },
      ...(username && { credentials: { username, password }, sslOptions: { ca: fs.readFileSync(ca), rejectUnauthorized: true } }),
    });
    client.on('log', (level, _, message) => level === 'verbose' || console.error(new Date(), level, message));
    await client.connect();
  },

  async do(...words) {
    const { info } = await client.execute(words.join(' '), [], { prepare: false });
    assert(info.isSchemaInAgreement, 'no schema agreement');
  },

  // This driver has no list of tables: it reads the metadata of each when it is asked.
  async tables() {
    const { rows } = await client.execute('SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?', ['harbour']);
    const tables = await Promise.all(rows.map(row => client.metadata.getTable('harbour', row.table_name)));
    return tables.filter(table => table.partitionKeys.length > 0).length;
  },

  async values(id) {
    const want = {
      id: Number(id), name: 'Ærø', seen: new Date(1773468030250), tons: types.Integer.fromString(String(2n ** 70n)),
      fee: types.BigDecimal.fromString('-12.50'), stay: new types.Duration(1, 2, 3), flags: ['', 'dk'], cargo: { salt: 1.5 },
      berths: [{ quay: 'west', number: 7 }, { quay: 'east', number: 2 }],
    };
    const columns = Object.keys(want);
    await client.execute(`INSERT INTO harbour.ships (${columns}) VALUES (${columns.map(name => ':' + name)})`, want);
    const got = await client.execute(`SELECT ${columns} FROM harbour.ships WHERE id = ?`, [want.id]);
    assert.equal(JSON.stringify(got.first()), JSON.stringify(want));
  },

  async fill(first, end) {
    const query = 'INSERT INTO harbour.calls (ship, n, serial) VALUES (?, ?, ?)';
    for (const ship of range(first, end)) {
      await client.batch(range(0, 100).map(n => ({ query, params: [ship, n, ship * 100 + n] })), { logged: false });
    }
  },

  async batch(first, end) {
    await client.batch(range(first, end).map(id => ({ query: insertTug, params: tug(id) })));
  },

  async page(...words) {
    let count = 0, sum = 0;
    for await (const row of await client.execute(words.join(' '))) {
      count++;
      sum += row.get(0);
    }
    return `${count} ${sum}`;
  },

  async work(first, end) {
    await Promise.all(range(first, end).map(async id => {
      await client.execute(insertTug, tug(id));
      const row = (await client.execute('SELECT * FROM harbour.tugs WHERE id = ?', [id])).first();
      assert.deepEqual([row.id, row.name, row.pull], tug(id));
    }));
  },
};

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [name, ...args] = line.split(' ');
    try {
      console.log('ok', String(await steps[name](...args) ?? ''));
    } catch (error) {
      console.log('error', error.name, JSON.stringify(error.message));
    }
  }
  await client?.shutdown();
}

main();
