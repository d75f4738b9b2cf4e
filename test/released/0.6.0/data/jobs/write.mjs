// The pasts of tasks: one that has failed and was retried, and one that waits because its node was stopped.
// Their output has no file that marks its end, as that of 0.5.0 had.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { until } from '../../../0.3.0/data/commands.mjs'
import { jobs, node } from '../../../0.5.0/data/jobs/site.mjs'

await jobs.wait(await jobs.submit(['sh', '-c', 'echo failed; exit 3'], { retries: 1 }))
// The reader has another folder, so that the task ends at once there.
await jobs.submit(['sh', '-c', '[ -d "$0" ] || exit 0; : > "$0/started"; sleep 600', resolve()])
await until(() => existsSync('started'))
jobs.close()
await node.close()
process.exit()
