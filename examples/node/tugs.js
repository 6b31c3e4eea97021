// Adds a row with the Node driver, and prints the rows so far.
const { Client, types } = require('cassandra-driver');

const queryOptions = { prepare: true, consistency: types.consistencies.quorum };
const client = new Client({ contactPoints: ['127.0.0.1'], localDataCenter: 'datacenter1', keyspace: 'harbour', queryOptions });
client.execute('INSERT INTO assists (tug, at, ship) VALUES (?, now(), ?)', ['Knot', 'Tringa'])
  .then(() => client.execute('SELECT ship FROM assists WHERE tug = ?', ['Knot']))
  .then(result => console.log(result.rows.map(row => row.ship)))
  .finally(() => client.shutdown());
