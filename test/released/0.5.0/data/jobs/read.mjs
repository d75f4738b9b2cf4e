import { print, show, until } from '../../../0.3.0/data/commands.mjs'
import { jobs } from './site.mjs'

// The node's own offer is not stored data, so wait for it.
await until(async () => (await jobs.show(4)).waitsFor.includes('2 CPUs'))
await show('job list ./n1.sock')
for (const id of [1, 2]) {
  let text = ''
  await jobs.output(id, ({ bytes }) => (text += Buffer.from(bytes)), { follow: true })
  print(`the output of job ${id}`, text)
}
print('the earlier starts of job 2', (await jobs.earlier(2)).length)
const again = { files: ['words.txt'], key: 'backup/db', cpus: 2 }
print('the job with the key backup/db', await jobs.submit(['cat', 'words.txt'], again))
print('the next job', await jobs.submit(['true'], { cpus: 64 }))
process.exit()
