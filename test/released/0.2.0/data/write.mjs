// Wrote written.tar.gz, as part of its release: data in every format. It ends like a crash, with nothing closed.
import { CachedFiles } from 'putnext/files'
import { connectStore } from 'putnext/store'
import { lab, putnext } from './site.mjs'

await putnext('cluster', 'found', './n1.sock', './n2.sock')
await putnext('cluster', 'witness', './n1.sock', '10.77.3.2')
await putnext('election', './n1.sock')

for (const name of ['alone', 'n1']) {
  const store = await connectStore(lab.node(name), { address: '127.0.0.1' })
  const fill = async round => {
    await store.put(`text/${round}`, 'Grüße')
    await store.put(Uint8Array.of(0, 255, round), new Uint8Array(0))
    await store.put('changed', `${round}`)
    await store.put(`removed/${round}`, 'soon')
    await store.remove(`removed/${round}`)
    await store.transact(txn => {
      txn.put(`pair/${round}/a`, 'a')
      txn.put(`pair/${round}/b`, 'b')
    })
    const { lease } = await store.grant({ ttlMs: 3_600_000, savepoint: false })
    await store.put(`leased/${round}`, 'for an hour', { lease })
  }
  // The first round gets into a snapshot, the second stays in the log behind it.
  await fill(1)
  for (let at = 0; at < 8; at++) await store.put(`large/${at}`, `${at}`.repeat(5_000))
  await fill(2)
}
await putnext('kv', 'save', './alone.sock', 'backup')

const options = { directory: 'unsent', patienceMs: 500, onConflict() {} }
const files = await CachedFiles.connect(lab.node('alone'), 'nfs://10.77.6.2/data', options)
await lab.killNode('files')
await files.write('notes.txt', 'written while the server was away')

const campaign = new URL('../examples/labs/stores.yaml', import.meta.url).pathname
await putnext('sim', 'run', campaign, '--seeds', '1', '--seconds', '1', '--history', 'history.jsonl')
process.exit()
