/** etcd's HTTP pages other than calls: its version, health checks and metrics. */
import type { Txn } from '../../../../distributed/store/protocol/store-types.ts'
import { asEtcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { hasLeader } from './require-leader.ts'
import { CLUSTER_VERSION, ETCD_VERSION } from './settings.ts'

export interface StatusPage {
  readonly status: number
  readonly type: string
  readonly body: string
}

const TEXT = 'text/plain; charset=utf-8'
export const textPage = (status: number, text: string): StatusPage => ({
  status,
  type: TEXT,
  body: `${text}\n`,
})
export const jsonPage = (status: number, value: unknown): StatusPage => ({
  status,
  type: 'application/json',
  body: JSON.stringify(value),
})

const NO_TXN: Txn = { compares: [], success: [], failure: [] }

/** Health checks, under etcd's names. A check fails by throwing. */
const CHECKS = {
  // Only check that a read works: on corruption, the store repairs it or closes, and raises no alarm.
  data_corruption: (store: EtcdStore) => store.read(NO_TXN),
  serializable_read: (store: EtcdStore) => store.read(NO_TXN),
  linearizable_read: (store: EtcdStore) => {
    failIf(!hasLeader(store), 'no-leader')
    const problem = store.memberFault()
    if (problem !== null) throw new Error(problem)
    return store.txn(NO_TXN)
  },
} as const
type Check = keyof typeof CHECKS

const PROBES = new Map<string, readonly Check[]>([
  ['livez', ['serializable_read']],
  ['readyz', ['data_corruption', 'serializable_read', 'linearizable_read']],
])

/** @param target - path and query of a request */
export async function statusPage(store: EtcdStore, target: string): Promise<StatusPage> {
  const [path, search = ''] = target.split('?', 2) as [string, string?]
  const query = new URLSearchParams(search)
  if (path === '/version') return jsonPage(200, { etcdserver: ETCD_VERSION, etcdcluster: CLUSTER_VERSION })
  if (path === '/health') return health(store, query.get('serializable') === 'true')
  if (path === '/metrics')
    return { status: 200, type: 'text/plain; version=0.0.4; charset=utf-8', body: metrics(store) }
  const [, probe = '', name] = /^\/(\w+)(?:\/(\w+))?$/.exec(path) ?? []
  const checks = PROBES.get(probe)?.filter(check => name === undefined || check === name) ?? []
  if (checks.length === 0) return textPage(404, '404 page not found')
  const excluded = query.getAll('exclude')
  const wanted = checks.filter(check => !excluded.includes(check))
  const failures = await Promise.all(wanted.map(check => runCheck(store, check)))
  const lines = wanted.map((check, i) =>
    failures[i] === null ? `[+]${check} ok` : `[-]${check} failed: ${failures[i]}`,
  )
  if (failures.some(failure => failure !== null)) return textPage(503, `${lines.join('\n')}\n`)
  return textPage(200, [...(query.has('verbose') ? lines : []), 'ok'].join('\n'))
}

/** @returns null if the check passes */
async function runCheck(store: EtcdStore, check: Check): Promise<string | null> {
  try {
    await CHECKS[check](store)
    return null
  } catch (error) {
    return asEtcdError(error).message
  }
}

async function health(store: EtcdStore, isSerializable: boolean): Promise<StatusPage> {
  if (!isSerializable && !hasLeader(store))
    return jsonPage(503, { health: 'false', reason: 'RAFT NO LEADER' })
  const failure = await runCheck(store, isSerializable ? 'serializable_read' : 'linearizable_read')
  if (failure !== null) return jsonPage(503, { health: 'false', reason: `RANGE ERROR:${failure}` })
  return jsonPage(200, { health: 'true', reason: '' })
}

/** In the text format of Prometheus. */
function metrics(store: EtcdStore): string {
  const { history, leader, member, members, applied } = store
  const isLearner = members.some(one => one.id === member && one.isLearner)
  const { bytes } = history
  const gauges: [series: string, help: string, value: number | bigint | boolean][] = [
    [`etcd_server_version{server_version="${ETCD_VERSION}"}`, 'Version of the interface.', 1],
    [
      `etcd_cluster_version{cluster_version="${CLUSTER_VERSION.replace(/\.\d+$/, '')}"}`,
      'Version of the cluster.',
      1,
    ],
    [`etcd_server_id{server_id="${BigInt.asUintN(64, member).toString(16)}"}`, 'Id of this member.', 1],
    ['etcd_server_has_leader', 'Whether this member knows a leader.', leader !== null],
    ['etcd_server_is_leader', 'Whether this member leads.', leader === member],
    ['etcd_server_is_learner', 'Whether this member has no vote yet.', isLearner],
    [
      'etcd_server_proposals_applied_total',
      'Entries of the log that this member has applied.',
      applied.index,
    ],
    ['etcd_mvcc_db_total_size_in_bytes', 'Memory of keys and their old revisions.', bytes],
    ['etcd_mvcc_db_total_size_in_use_in_bytes', 'Memory of keys and their old revisions.', bytes],
    ['etcd_debugging_mvcc_keys_total', 'Keys that exist.', history.count],
    ['etcd_debugging_mvcc_current_revision', 'Revision of the last change.', history.revision],
    ['etcd_debugging_mvcc_compact_revision', 'Revision of the last compaction.', history.compacted],
  ]
  return gauges
    .map(([series, help, value]) => {
      const name = series.replace(/\{.*/, '')
      return `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${series} ${Number(value)}\n`
    })
    .join('')
}
