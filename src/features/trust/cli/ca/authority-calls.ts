/** `putnext ca code`, `ca list` and `ca revoke`, which call the control port of the authority's node. */

import { statSync } from 'node:fs'
import { certificatesPem } from '../../../../distributed/trust/certificates/certificate.ts'
import { readCertificates } from '../../../../distributed/trust/certificates/files.ts'
import { knownNodes, NoSuchNode } from '../../../../node/base/find-node.ts'
import type { ControlClient } from '../../../../node/control/client.ts'
import { counted, timeText } from '../../../../stack/base/text/quantities.ts'
import { tableText } from '../../../../stack/base/text/table.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../../tools/cli/remote/node-target.ts'
import type { ProductStatus } from '../../../shared/product-types.ts'
import type { JoinCode } from '../../service/authority/issuer.ts'
import { namesText, type UnconfirmedNode } from '../../service/authority/revocation-acks.ts'
import type { AuthorityListing } from '../../service/authority/service.ts'

async function authorityClient(invocation: Invocation): Promise<ControlClient> {
  const named = invocation.args.string('node')
  if (named !== undefined) return nodeClient(invocation, named)
  const names = knownNodes(invocation.host.env)
  const states: (ProductStatus | null)[] = await Promise.all(
    names.map(name =>
      nodeClient(invocation, name)
        .status()
        .catch(() => null),
    ),
  )
  // The socket of a lab in one process answers too, without any services.
  const found = names.filter((_, at) => states[at]?.services?.authority)
  if (found.length === 1) return nodeClient(invocation, found[0])
  if (found.length > 1)
    throw new UsageError(`several CAs run here: ${found.join(', ')}`, 'choose one with --node')
  throw new NoSuchNode('no node with services.authority runs on this machine', {
    hint: 'run this command where it does, or name its control socket with --node',
  })
}

/** A line for the nodes that owe a receipt, and one for those that have never sent any. */
function unconfirmedLines(nodes: readonly UnconfirmedNode[] = []): string[] {
  const [owing, neverAcked] = [true, false].map(sends =>
    namesText(nodes.filter(({ sendsReceipts }) => sendsReceipts === sends).map(({ name }) => name)),
  )
  return [
    owing && `the latest revocation is not confirmed yet by ${owing}`,
    neverAcked &&
      `no revocation list was ever confirmed by ${neverAcked}: not started, or without trust.authority`,
  ].flatMap(line => line || [])
}

export const caCode: CommandRun = async invocation => {
  const { args, out } = invocation
  const listOption = (option: string): string[] =>
    args.strings(option).flatMap(text => text.split(',').map(one => one.trim()))
  const request = {
    name: args.required('NAME'),
    groups: listOption('group'),
    names: listOption('for'),
    lifetimeMs: args.number('lifetime'),
  }
  const client = await authorityClient(invocation)
  const created = await client.json<JoinCode & { root: string; authority: string }>(
    'POST',
    '/authority/code',
    request,
  )
  out.note(`The code works once, until ${timeText(created.untilMs)}. On the machine of ${created.name}, run:`)
  out.report(created, `putnext node join ${created.authority} --root ${created.root} --code ${created.code}`)
}

export const caList: CommandRun = async invocation => {
  const listing = await (await authorityClient(invocation)).json<AuthorityListing>('GET', '/authority')
  const newest = new Map(listing.certificates.map(one => [`${one.kind}:${one.name}`, one]))
  const certificates = invocation.args.flag('all') ? listing.certificates : [...newest.values()]
  const list = (words: readonly string[]): string => words.join(',') || '-'
  const rows = [
    ...certificates.map(({ kind, name, revoked, untilMs, groups, names, serial }) => [
      `${kind}:${name}`,
      revoked !== null ? 'revoked' : untilMs < listing.nowMs ? 'expired' : 'valid',
      ...[timeText(untilMs), list(groups), serial, list(names)],
    ]),
    ...listing.codes.map(({ name, untilMs, groups, names }) => [
      ...[`node:${name}`, 'code', timeText(untilMs), list(groups), '-', list(names)],
    ]),
  ]
  const table = tableText(
    [['holder', 'state', 'until', 'groups', 'serial', 'names'], ...rows],
    invocation.out.columns,
  )
  invocation.out.report({ ...listing, certificates }, `root ${listing.root}\n${table}`)
  for (const line of unconfirmedLines(listing.unconfirmed)) invocation.out.warn(line)
}

export const caRevoke: CommandRun = async invocation => {
  const { args, out } = invocation
  const holder = args.required('HOLDER')
  // A file that merely has a node's name must not be mistaken for its certificate.
  const isFile =
    holder.includes('/') ||
    (/\.(crt|pem|cer|der)$/.test(holder) && statSync(holder, { throwIfNoEntry: false }))
  const target = isFile ? certificatesPem(readCertificates(holder)) : holder
  const client = await authorityClient(invocation)
  const result = await client.json<{
    revoked: AuthorityListing['certificates']
    withinMs: number
    unconfirmed?: UnconfirmedNode[]
  }>('POST', '/authority/revoke', {
    target,
    reason: args.string('reason'),
  })
  const [first] = result.revoked
  out.report(result, () =>
    first === undefined
      ? `withdrew the code of ${holder}`
      : `revoked ${counted(result.revoked.length, 'certificate')} of ${first.kind}:${first.name}; nodes apply it within ${result.withinMs / 1_000} s`,
  )
  const lines = first === undefined ? [] : unconfirmedLines(result.unconfirmed)
  for (const line of lines) out.warn(line)
  if (lines.length > 0) out.note('"putnext ca list" shows the nodes that remain.')
}
