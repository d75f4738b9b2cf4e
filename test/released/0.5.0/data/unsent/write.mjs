// The writes that CachedFiles queued while its server was away. It ends like a crash.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { open } from './site.mjs'

mkdirSync('exported')
writeFileSync('exported/shared', 'first')
const { files } = await open()
await files.read('shared')
// The connection ends, so the server is away for this client.
files.files.close()
const binary = Uint8Array.from({ length: 256 }, (_, at) => at)
const writes = [
  ['notes', 'one'],
  ['notes', 'two\nlines'],
  ['café', binary],
  ['empty', ''],
  ['shared', 'mine'],
]
for (const [path, data] of writes) if (await files.write(path, data)) process.exit(1)
writeFileSync('exported/shared', 'theirs')
for (const name of readdirSync('exported')) if (name.startsWith('.')) rmSync(`exported/${name}`)
process.exit()
