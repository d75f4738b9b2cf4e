/** `putnext cluster`: manages which nodes share a store or a state machine. */
import { isIP } from 'node:net'
import { Group } from '../../../distributed/store/client/group.ts'
import { formatLag } from '../../../distributed/store/client/group-state.ts'
import { formatMemberId } from '../../../distributed/store/protocol/member-names.ts'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import {
  type MemberInfo,
  MemberStage,
  type MembersReply,
} from '../../../distributed/store/protocol/store-types.ts'
import { isReachable } from '../../../stack/base/address/address.ts'
import { isPort, joinHostPort, splitHostPort } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { storeCallerOf } from '../../shared/cli/remote/node-store.ts'
import { NodeStoreCaller } from '../../shared/cli/remote/node-store-caller.ts'
import type { ProductStatus } from '../../shared/product-types.ts'
import { ETCD_CLUSTER } from '../../store/service/etcd-client/store-server.ts'
import { type GroupInvocation, onGroup } from './chosen-group.ts'
import {
  checkAwaitsJoin,
  checkHasAddress,
  checkIsNew,
  standaloneError,
  toleranceAdvice,
} from './cluster-bootstrap.ts'

/** Matches `n3` or `LAB/n3`. Text with only digits and dots is a malformed address, not a name. */
const NODE_NAME = /^(?![\d.]+$)[\w.-]+(?:\/[\w.-]+)?$/

/**
 * Resolves the location of a quorum device given on the command line.
 * @param statusOf - gets the status of a local node
 * @returns empty for no device
 * @throws StackError `ERR_BAD_ARGUMENT`; `ERR_NOT_FOUND` if the node does not exist or has no witness
 */
export async function deviceEndpoint(
  endpoint: string,
  statusOf: (node: string) => Promise<Pick<ProductStatus, 'links' | 'services'>>,
): Promise<string> {
  if (endpoint === 'none') return ''
  const [address = endpoint, port = '1'] = splitHostPort(endpoint)
  if (endpoint.startsWith('/') || (isIP(address) !== 0 && isPort(Number(port)))) return endpoint
  if (NODE_NAME.test(endpoint)) return witnessEndpoint(endpoint, await statusOf(endpoint))
  throw new StackError('ERR_BAD_ARGUMENT', `"${endpoint}" is not a valid location for a quorum device`, {
    hint: 'write a node, an address as 10.0.0.3 or 10.0.0.3:7382, the whole path of a folder, or none',
  })
}

function witnessEndpoint(
  node: string,
  { links, services }: Pick<ProductStatus, 'links' | 'services'>,
): string {
  const [address] = links.flatMap(({ addresses }) => addresses).filter(isReachable)
  if (services.witness == null || address === undefined)
    throw new StackError('ERR_NOT_FOUND', `${node} is not a quorum device`, {
      hint: 'write services: {witness: {directory: DIRECTORY}} in its configuration, and start it again',
    })
  return joinHostPort(address.replace(/\/.*$/, ''), services.witness.port)
}

/** Rethrows the members' refusal of a quorum device, adding the device's location, which their message omits. */
export function rethrowRefusal(endpoint: string, error: unknown): never {
  if (!(error instanceof StoreRefusal) || !error.reason.startsWith('witness-')) throw error
  const { code, message, hint } = error
  throw new StackError(code, `${endpoint}: ${message}`, {
    cause: error,
    ...(hint === undefined ? {} : { hint }),
  })
}

const STAGES: Readonly<Record<MemberStage, string>> = {
  [MemberStage.ALONE]: 'has a store that is not replicated',
  [MemberStage.WAITING]: 'waits to be founded or added',
  [MemberStage.FOLLOWING]: 'follows',
  [MemberStage.LEADING]: 'leads',
}

function groupOf(invocation: GroupInvocation, node?: string): Group {
  const { out, signal, target, wording } = invocation
  return new Group(storeCallerOf(invocation, signal, node, target).link, {
    signal,
    wording,
    log: text => out.note(text),
  })
}

/** A node on another machine is named by its address, and reached through a local node. */
function groupAt(invocation: GroupInvocation, node: string, via: string): Group {
  if (isIP(node) === 0) return groupOf(invocation, node)
  const { out, signal, target, wording } = invocation
  const endpoint = { addresses: [node], ...target, hint: target.group?.hint ?? OTHER_HINT }
  const { link } = new NodeStoreCaller(nodeClient(invocation, via), endpoint, signal)
  return new Group(link, { signal, wording, log: text => out.note(text) })
}

const OTHER_HINT =
  'a node there waits for others if its file has services: {store: {directory: DIRECTORY, replicated: true}}'

export const clusterFound = onGroup(bootstrap, args => args.list('NODE')[0]!)

async function bootstrap(invocation: GroupInvocation): Promise<void> {
  const [first, ...others] = invocation.args.list('NODE') as [string, ...string[]]
  const { wording } = invocation
  const reports: MembersReply[] = []
  // Founding a store cannot be undone, so run all checks first.
  const reported = await Promise.all(
    [first, ...others].map(node => groupAt(invocation, node, first).localMembers()),
  )
  for (const [index, node] of [first, ...others].entries()) {
    const report = reported[index]!
    checkAwaitsJoin(node, report, first, wording)
    checkIsNew(node, report, reports, wording)
    if (others.length > 0) checkHasAddress(node, report)
    reports.push(report)
  }
  const group = groupOf(invocation, first)
  await group.bootstrap()
  for (const [index, report] of reports.slice(1).entries())
    await group.add(report).catch(error => {
      const left = others.slice(index).map(node => wording.command('add', first, node))
      invocation.out.warn(
        `${wording.theGroup} is founded, but lacks members: continue with ${left.join(', then ')}`,
      )
      throw error
    })
  report(invocation, await group.members())
}

export const clusterAdd = onGroup(async invocation => {
  const node = invocation.args.required('NEW')
  const report = await groupAt(invocation, node, invocation.args.required('NODE')).localMembers()
  if (report.stage === MemberStage.ALONE) throw standaloneError(node)
  checkHasAddress(node, report)
  await changeAndReport(invocation, group => group.add(report))
})

export const clusterRemove = onGroup(invocation =>
  changeAndReport(invocation, group => group.remove(memberOf(invocation))),
)

export const clusterTransfer = onGroup(invocation =>
  changeAndReport(invocation, group => group.transferLeadership(memberOf(invocation))),
)

/** Returns the MEMBER argument. If NODE was given as LAB/NODE, MEMBER may have the same prefix, which is removed. */
function memberOf({ args }: Invocation): string {
  const node = args.required('NODE')
  const member = args.required('MEMBER')
  const lab = node.slice(0, node.lastIndexOf('/') + 1)
  return member.startsWith(lab) ? member.slice(lab.length) : member
}

export const clusterWitness = onGroup(async invocation => {
  const statusOf = (node: string) => nodeClient(invocation, node).status()
  const endpoint = await deviceEndpoint(invocation.args.required('PLACE'), statusOf)
  await changeAndReport(invocation, group =>
    group.setWitness(endpoint).catch(error => rethrowRefusal(endpoint, error)),
  )
})

export const clusterMembers = onGroup(async invocation => {
  const reported = await groupOf(invocation).members()
  const isLeader = reported.stage !== MemberStage.FOLLOWING
  const caller = storeCallerOf(invocation, invocation.signal, undefined, invocation.target)
  const examine = async (one: MemberInfo): Promise<MemberInfo> => {
    // Only a leader hears all members, so ask each of them.
    if (isLeader) return one
    return one.id === reported.self || (await caller.isReachable(one))
      ? { ...one, silent: false }
      : { ...one, silent: true, leads: false }
  }
  // A leader cannot tell why a member is silent, and the only voter leads even if its disk hangs.
  const isOnly = reported.members.filter(({ votes }) => votes).length === 1
  const mayHang = (one: MemberInfo): boolean => !isLeader || one.silent || (isOnly && one.leads)
  const [members, hangs] = await Promise.all([
    Promise.all(reported.members.map(examine)),
    Promise.all(reported.members.map(one => mayHang(one) && caller.hasHungDisk(one))),
  ])
  invocation.signal.throwIfAborted()
  report(invocation, { ...reported, members }, new Set(members.filter((_, at) => hangs[at])))
})

async function changeAndReport(
  invocation: GroupInvocation,
  action: (group: Group) => Promise<void>,
): Promise<void> {
  const group = groupOf(invocation)
  await action(group)
  report(invocation, await group.members())
}

/** @param hung - the members whose disks hang */
function report(
  { out, machine, wording }: GroupInvocation,
  reported: MembersReply,
  hung = new Set<MemberInfo>(),
): void {
  const { self, name, stage, term, cluster, members, witness, witnessSilent } = reported
  const shown = members.map(member => ({
    ...member,
    id: formatMemberId(member.id),
    ...(hung.has(member) && { diskHangs: true }),
  }))
  const device = witness === '' ? [] : [`quorum device ${witness}${witnessSilent ? ' does not answer' : ''}`]
  const state =
    name === ETCD_CLUSTER ? 'keeps the store: "etcdctl member list" shows its members' : STAGES[stage]
  const hasLeader = shown.some(({ leads }) => leads)
  const result = { cluster: `${cluster}`, name, state, term, members: shown, witness, witnessSilent }
  out.report({ ...(machine !== null && { machine }), ...result }, () =>
    shown.length === 0
      ? `${name} ${state}`
      : [...shown.map(member => formatMember(member, hasLeader)), ...device].join('\n'),
  )
  if (shown.length === 0) return
  for (const { name } of hung)
    out.warn(`the disk of ${name} hangs: repair it, or replace the member. It returns when its disk does`)
  if (hasLeader) {
    const text = hung.size > 0 ? null : toleranceAdvice(reported, wording)
    if (text !== null) out.note(text)
    return
  }
  if (members.some(one => one.id === self))
    out.warn('there is no leader: an election needs a majority of members that can reach each other')
  else out.warn(`${name} is no longer a member: ask one of these`)
}

type ShownMember = Omit<MemberInfo, 'id'> & { readonly id: string; readonly diskHangs?: boolean }

function formatMember(
  { id, name, address, port, votes, leads, behind, silent, diskHangs }: ShownMember,
  hasLeader: boolean,
): string {
  const roleText = !votes ? 'is catching up, and has no vote yet' : hasLeader ? 'follows' : 'has a vote'
  const role = leads ? 'leads' : silent ? `does not answer${votes ? '' : ', and has no vote'}` : roleText
  const label = diskHangs ? `${leads ? 'leads, but ' : ''}its disk hangs` : role
  const lag = behind > 0 ? `, ${formatLag(behind)}` : ''
  return `${name.padEnd(12)} ${`${address}:${port}`.padEnd(22)} ${id.padEnd(16)} ${label}${lag}`
}
