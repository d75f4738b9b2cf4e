import assert from 'node:assert'
import { print, putnext } from '../../../0.3.0/data/commands.mjs'
import { jobs } from '../../../0.5.0/data/jobs/site.mjs'

await jobs.wait(2)
for (const id of [1, 2]) {
  const { state, tasks } = await putnext(`job show ./n1.sock ${id}`)
  const [{ failures, restarts, restartReason }] = tasks
  assert.equal(restarts, 1)
  print(`job ${id}`, { state, failures, restarts, restartReason })
}
let text = ''
await jobs.output(1, ({ bytes }) => (text += Buffer.from(bytes)), { follow: true })
assert.equal(text, 'failed\n')
print('the output of job 1', text)
process.exit()
