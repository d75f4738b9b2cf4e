/** Describes a cluster for display and JSON output. */
import type { Cluster, RegisteredMember } from './cluster.ts'
import { slowMembers } from './health.ts'

export interface MemberReport {
  readonly name: string
  readonly address: string
  readonly incarnation: string
  /** The flags that apply to the member: `master`, `silent`, `slow`, `leaving`, `outside`, `unhealthy`. */
  readonly is: readonly string[]
  /** The reasons why it is unhealthy. Absent if it is healthy. */
  readonly troubles?: readonly string[]
  /** Latency of its heartbeats, as last reported; null before the first report. */
  readonly latencyMs: number | null
  readonly heartbeatMs: number
  /** Number of recent dropouts. */
  readonly drops: number
  /** Its pieces of work, as GROUP/NAME. */
  readonly work: readonly string[]
}

export interface ClusterReport {
  /** Number of the present view; 0 before the first. */
  readonly view: number
  readonly master: string | null
  readonly members: readonly MemberReport[]
  /** The member that assigns a group's work, where that is not the master. */
  readonly delegates: Readonly<Record<string, string>>
  /** Unassigned work. */
  readonly waiting: readonly string[]
}

export function describeCluster(cluster: Cluster): ClusterReport {
  const { view, registered: present, pieces, drops } = cluster
  const slow = slowMembers(cluster)
  const inside = new Set(view?.members.map(({ incarnation }) => incarnation))
  const work = new Map<bigint, string[]>()
  const waiting: string[] = []
  const names = new Map(Array.from(present.values(), ({ incarnation, name }) => [incarnation, name]))
  for (const [name, { owner }] of [...pieces].sort(([a], [b]) => (a < b ? -1 : 1)))
    if (!names.has(owner)) waiting.push(name)
    else if (!work.get(owner)?.push(name)) work.set(owner, [name])
  const memberFaults = ({ incarnation }: RegisteredMember): string[] =>
    [...cluster.troubles.values()].filter(one => one.incarnation === `${incarnation}`).map(({ text }) => text)
  const memberFlags = (member: RegisteredMember): string[] => [
    ...(member.incarnation === view?.master ? ['master'] : []),
    ...(inside.has(member.incarnation) ? [] : ['outside']),
    ...(cluster.isSuspect(member) ? ['silent'] : []),
    ...(slow.has(member.incarnation) ? ['slow'] : []),
    ...(member.isLeaving ? ['leaving'] : []),
    ...(memberFaults(member).length > 0 ? ['unhealthy'] : []),
  ]
  const members = Array.from(present.values(), member => ({
    name: member.name,
    address: member.address,
    incarnation: `${member.incarnation}`,
    is: memberFlags(member),
    ...(memberFaults(member).length > 0 && { troubles: memberFaults(member) }),
    latencyMs: member.latencyUs === 0 ? null : member.latencyUs / 1_000,
    heartbeatMs: member.heartbeatMs,
    drops: drops.get(member.name)?.count ?? 0,
    work: work.get(member.incarnation) ?? [],
  }))
  const delegates = (view?.delegates ?? []).map(({ group, member }) => [group, names.get(member) ?? ''])
  return {
    view: view?.number ?? 0,
    master: names.get(view?.master ?? 0n) ?? null,
    members: members.sort((a, b) => (a.name < b.name ? -1 : 1)),
    delegates: Object.fromEntries(delegates),
    waiting,
  }
}
