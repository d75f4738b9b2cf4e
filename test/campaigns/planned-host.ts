/**
 * The campaign of planned operations, in real time on one node: MapReduce runs again with changed code, and the services
 * that need threads, processes or files are changed and restored, as a managed node does it.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { FEATURES } from '../../src/entry/features.ts'
import type { NodeConfig } from '../../src/entry/node.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { restartedServices } from '../../src/features/centre/managed/live-keys.ts'
import { connectJobs } from '../../src/features/cluster/service/jobs/client.ts'
import { stateOf } from '../../src/features/cluster/service/jobs/job.ts'
import { JobPhase, jobSpec, submitJob, watchJob } from '../../src/features/cluster/service/mapreduce/index.ts'
import { member } from '../../src/features/cluster/service/member/declaration.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { changesOf, judgeChange } from './planned-changes.ts'
import { judged, type PlannedRecord, type PlannedRun } from './planned-judge.ts'

const CLUSTER = 'shop'
const SERVICES = {
  // Slow heartbeats, so that the node stays a member on a busy machine.
  ...{ store: { directory: 'store' }, member: { heartbeatMs: 5_000 }, rpcbind: true, centre: true },
  ...{ mapreduce: { tasks: 1, directory: 'work' }, jobs: { directory: 'jobs', cpus: 1 } },
  ...{ files: { directory: 'public' }, nfs: { exports: { data: { directory: 'public' } } } },
  ...{ console: { from: ['127.0.0.1'] }, boot: { directory: 'boot', dhcp: false, port: 7_004 } },
  view: { address: '127.0.0.1', ticket: 'planned-operations' },
}
const CHANGES: readonly object[] = [
  { mapreduce: { ...SERVICES.mapreduce, tasks: 2 } },
  { rpcbind: { port: 7_001 }, files: { ...SERVICES.files, listings: true } },
  { nfs: false, console: false, centre: false },
  {
    jobs: { ...SERVICES.jobs, cpus: 2 },
    boot: { ...SERVICES.boot, port: 7_005 },
    view: { ...SERVICES.view, port: 7_006 },
  },
  { nfs: { ...SERVICES.nfs, port: 7_002 }, console: { ...SERVICES.console, port: 7_003 } },
  { rpcbind: false, files: false, centre: { leaseMs: 20_000 } },
  { member: { heartbeatMs: 6_000 }, boot: false, view: false },
  { mapreduce: false, jobs: false, own: { note: './note.mjs' } },
  { store: { ...SERVICES.store, snapshotBytes: 65_536 } },
]
/** The second copy of a line is dropped, with a variable that must not outlive the job. */
const MAPPER = `import { version } from './version.mjs'
const seen = new Set()
export function map(line, emit) {
  if (!seen.has(line)) emit(version, 1)
  seen.add(line)
}
`

const configOf = (change: object): NodeConfig =>
  checkNodeConfig({
    ...{
      version: 1,
      from: 'anyone',
      name: 'n1',
      control: false,
      cluster: { name: CLUSTER, store: '127.0.0.1' },
    },
    links: [{ name: 'eth0', driver: 'wire', wire: 'w', ethernet: true, addresses: ['10.0.0.1/24'] }],
    services: { ...SERVICES, ...change },
  })

export function runOnHost(seed: number): Promise<PlannedRun> {
  return judged(['count', 'job'], async record => {
    const random = new Prng(seed)
    const directory = mkdtempSync(join(tmpdir(), 'putnext-planned-'))
    mkdirSync(join(directory, 'public'))
    writeFileSync(join(directory, 'map.mjs'), MAPPER)
    writeFileSync(join(directory, 'note.mjs'), 'export const start = () => ({ close() {} })')
    const node = await Node.start(configOf({}), { directory })
    try {
      await count(record, node, directory, 1, random)
      await count(record, node, directory, 2, random)
      for (const change of changesOf(CHANGES, seed, 3)) {
        await apply(record, node, `set ${JSON.stringify(change)}`, configOf(change))
        await apply(record, node, `undo ${JSON.stringify(change)}`, configOf({}))
      }
      await Promise.all([count(record, node, directory, 3, random), runJob(record, node, directory)])
    } finally {
      const { arenaWhole } = await node.close()
      record.require(arenaWhole, 'the node has leaked memory')
      rmSync(directory, { recursive: true })
    }
  })
}

function apply(record: PlannedRecord, node: Node, name: string, config: NodeConfig): Promise<void> {
  record.log.push(name)
  return judgeChange(record, node, name, async () => {
    const announced = restartedServices(FEATURES, node.config, config)
    node.config = config
    await node.services.change()
    return announced
  })
}

/** Edits a file that the map module imports, and counts a log that grows meanwhile. */
async function count(record: PlannedRecord, node: Node, directory: string, run: number, random: Prng) {
  const [job, lineCount] = [`count${run}`, 1 + random.below(200)]
  const [log, output] = [join(directory, 'log'), join(directory, job)]
  const { store } = node.services.find(member)!.running
  record.log.push(`${job} of ${lineCount} lines`)
  writeFileSync(join(directory, 'version.mjs'), `export const version = 'v${run}'\n`)
  writeFileSync(log, Array.from({ length: lineCount }, (_, at) => `line ${at}\n`).join(''))
  const spec = jobSpec({ map: join(directory, 'map.mjs'), reduce: 'sum', inputs: [log], output, maps: 1 })
  await submitJob(store, CLUSTER, job, spec)
  appendFileSync(log, 'a later line\n')
  for await (const { phase, problem } of watchJob(store, CLUSTER, job)) {
    record.require(phase !== JobPhase.FAILED, `${job} has failed: ${problem}`)
    record.told.set(job, phase === JobPhase.DONE ? 'done' : 'not done')
  }
  if (!existsSync(join(output, '_SUCCESS'))) return
  const result = readFileSync(join(output, 'part-00000'), 'utf8')
  record.happened(job)
  record.require(result === `v${run}\t${lineCount}\n`, `${job} has a wrong result: ${result}`)
}

async function runJob(record: PlannedRecord, node: Node, directory: string): Promise<void> {
  const jobs = await connectJobs(node, { address: '127.0.0.1' })
  const mark = join(directory, 'mark')
  const { job } = await jobs.wait(await jobs.submit(['touch', mark]))
  jobs.close()
  record.told.set('job', stateOf(job) === 'done' ? 'done' : 'not done')
  if (existsSync(mark)) record.happened('job')
}
