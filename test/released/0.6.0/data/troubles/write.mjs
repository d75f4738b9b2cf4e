// A member that reports why it takes no jobs. It ends like a crash, and its lease is long enough to outlast the reader.
import { rmSync, writeFileSync } from 'node:fs'
import { until } from '../../../0.3.0/data/commands.mjs'
import { members, start } from './site.mjs'

await start({ member: { cluster: 'c', heartbeatMs: 60_000 }, jobs: { directory: 'jobs' } })
await until(async () => (await members()).length > 0)
rmSync('jobs', { recursive: true, force: true })
writeFileSync('jobs', '')
await until(async () => (await members())[0].troubles)
process.exit()
