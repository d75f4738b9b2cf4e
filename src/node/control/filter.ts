/**
 * Control requests for the packet filter of a node, or for the module "filter" on one of its links. With several
 * threads, dynamic sets are merged, and each thread traces up to 200 packets a second.
 */

import { FORMER_LINK, formerLinkHint } from '../../stack/base/address/former-names.ts'
import { anyAborted } from '../../stack/base/delay.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { FilterListing } from '../../stack/inet/filter/filter.ts'
import type { FilterTraceLine } from '../../stack/inet/filter/traces.ts'
import { findFilter } from '../plumbing/find-filter.ts'
import type { FilterRequest, FilterTraceRequest } from '../plumbing/requests.ts'
import type { ControlContext } from './context.ts'

/** Most bytes of a trace that wait for a slow reader. Further lines are left out. */
const TRACE_BYTES_MAX = 1024 * 1024

/** Most characters of commands in the log. */
const LOGGED_LENGTH_MAX = 200

const isShort = (commands: string): boolean =>
  commands.length <= LOGGED_LENGTH_MAX && !commands.includes('\n')

/** Keeps the end, since `filter add` puts the commands that create a table and a chain before the user's rule. */
function oneLine(commands: string): string {
  const line = commands.trim().split('\n').join('; ')
  return line.length <= LOGGED_LENGTH_MAX ? line : `…${line.slice(-LOGGED_LENGTH_MAX)}`
}

export async function getFilter({ node, url: { searchParams } }: ControlContext): Promise<FilterListing> {
  const link = searchParams.get('link') ?? undefined
  const filter = await findFilter(node, link)
  return filter.list(searchParams.has('handles'), await node.whole?.filterTallies(link))
}

export interface ChangedFilter extends Pick<FilterListing, 'chains'> {
  /** Set if the rules treat the node's `transport` otherwise than TCP, or if new rules cannot act. */
  readonly warning?: string | undefined
}

/** A rule for a link that a node lacks is valid, since the link may come. In a lab, this one never does. */
async function refuseFormerLink(
  { config }: ControlContext['node'],
  { commands, link }: FilterRequest,
): Promise<void> {
  const links = config.links.map(({ name }) => name)
  // The packets between a node and its own programs pass its filter on the loopback.
  const hint = formerLinkHint(FORMER_LINK, links, link === undefined ? 'lo' : undefined)
  if (hint === undefined) return
  const { namesFormerLink } = await import('../../stack/inet/filter/rules/former-link.ts')
  if (namesFormerLink(commands))
    throw new StackError('ERR_NOT_FOUND', `a rule for ${FORMER_LINK} would match no packet`, { hint })
}

export async function postFilter({ node, body }: ControlContext): Promise<ChangedFilter> {
  const request = body as FilterRequest
  const { commands, source, replace, link } = request
  const filter = await findFilter(node, link)
  await refuseFormerLink(node, request)
  if (node.whole === null) filter.change(commands, source, replace)
  else await node.whole.changeFilter(request)
  const description =
    source === 'command' || isShort(commands) ? oneLine(commands) : `the commands of ${source}`
  node.events.add('info', 'filter.changed', link === undefined ? description : `${link}: ${description}`)
  return { chains: filter.chains(), warning: filter.gap()?.text }
}

export async function postFilterTrace({ node, body, response, signal }: ControlContext): Promise<void> {
  const request = body as FilterTraceRequest
  const filter = await findFilter(node, request.link)
  let unread = 0
  const report = (line: FilterTraceLine): void => {
    // The trace has not begun on all processors yet.
    if (!response.headersSent) return
    const skipped = line.skipped + unread
    unread = response.writableLength > TRACE_BYTES_MAX ? skipped + 1 : 0
    if (unread === 0) response.write(`${JSON.stringify({ kind: 'packet', ...line, skipped })}\n`)
  }
  const stop =
    node.whole === null ? filter.trace(request.matches, report) : await node.whole.trace(request, report)
  response.writeHead(200, { 'content-type': 'application/x-ndjson' })
  response.write(`${JSON.stringify({ kind: 'tracing', isActive: filter.isActive })}\n`)
  await anyAborted(signal)
  stop()
}
