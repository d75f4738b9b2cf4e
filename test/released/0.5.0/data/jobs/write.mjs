// A job that is done, one that has failed twice, one that was cancelled, and one that waits with a file and a key.
import { writeFileSync } from 'node:fs'
import { until } from '../../../0.3.0/data/commands.mjs'
import { jobs, node } from './site.mjs'

async function submit(command, options) {
  const id = await jobs.submit(command, options)
  await until(() => jobs.show(id).catch(() => false))
  return id
}

writeFileSync('words.txt', 'b\na\n')
await jobs.wait(await submit(['sort', 'words.txt'], { files: ['words.txt'], key: 'plain' }))
await jobs.wait(await submit(['sh', '-c', 'echo failed; exit 3'], { retries: 1 }))
await jobs.cancel(await submit(['true'], { cpus: 64 }))
await submit(['cat', 'words.txt'], { files: ['words.txt'], key: 'backup/db', cpus: 2 })
jobs.close()
await node.close()
process.exit()
