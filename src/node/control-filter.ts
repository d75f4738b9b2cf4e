/** Control requests for the packet filter of a node, or for the module "filter" on one of its links. */
import { StackError } from '../base/errors.ts'
import type { FilterListing, RuleFilter } from '../inet/filter/filter.ts'
import { LinkFilter } from '../inet/filter/module.ts'
import type { ControlContext } from './control-context.ts'
import type { FilterRequest, FilterTraceRequest } from './control-requests.ts'
import type { Node } from './node.ts'
import { findStream } from './plumbing.ts'

/** Most bytes of a trace that wait for a slow reader. Further lines are left out. */
const TRACE_BYTES_MAX = 1024 * 1024

async function filterOf(node: Node, link: string | undefined): Promise<RuleFilter> {
  const hint = `push one with "putnext plumb NODE push ${link ?? 'LINK'} filter"`
  if (link !== undefined) {
    const states = findStream(node.runtime, link)
      .instances()
      .map(({ queue }) => queue.state as unknown)
    const found = states.find(state => state instanceof LinkFilter)
    if (found === undefined) throw new StackError('ERR_NOT_FOUND', `${link} has no module "filter"`, { hint })
    return found.filter
  }
  if (node.config.kind === 'switch' || node.network.filter === undefined)
    throw new StackError('ERR_NOT_SUPPORTED', `${node.name} has no IP, so only its links can have filters`, {
      hint: `${hint}, and add --link LINK`,
    })
  return node.network.filter()
}

export async function getFilter({ node, url: { searchParams } }: ControlContext): Promise<FilterListing> {
  return (await filterOf(node, searchParams.get('link') ?? undefined)).list(searchParams.has('handles'))
}

export async function postFilter({ node, body }: ControlContext): Promise<Pick<FilterListing, 'chains'>> {
  const { commands, source, replace, link } = body as FilterRequest
  const filter = await filterOf(node, link)
  filter.change(commands, source, replace)
  const what = commands.length <= 200 && !commands.includes('\n') ? commands : `the commands of ${source}`
  node.events.add('info', 'filter.changed', link === undefined ? what : `${link}: ${what}`)
  return { chains: filter.chains() }
}

export async function postFilterTrace({ node, body, response, signal }: ControlContext): Promise<void> {
  const { matches, link } = body as FilterTraceRequest
  const filter = await filterOf(node, link)
  let unread = 0
  const stop = filter.trace(matches, line => {
    const skipped = line.skipped + unread
    unread = response.writableLength > TRACE_BYTES_MAX ? skipped + 1 : 0
    if (unread === 0) response.write(`${JSON.stringify({ kind: 'packet', ...line, skipped })}\n`)
  })
  response.writeHead(200, { 'content-type': 'application/x-ndjson' })
  response.write(`${JSON.stringify({ kind: 'tracing', isActive: filter.isActive })}\n`)
  if (!signal.aborted) await new Promise(resolve => signal.addEventListener('abort', resolve, { once: true }))
  stop()
}
