/** The requests of the page. A GET has its question as JSON in the parameter `q`, a POST in its body. */
import { randomUUID } from 'node:crypto'
import * as v from 'valibot'
import { StackError } from '../../../stack/base/errors.ts'
import type { LabReply, NowReply, RowsQuery } from '../../timeline/api-types.ts'
import { EVENT_KINDS } from '../../timeline/event-table.ts'
import type { Timeline } from '../../timeline/timeline.ts'
import type { LabControls, PageJoint, PageSource } from './page-source.ts'

type Route = (shown: PageSource, question: unknown) => unknown

const id = v.pipe(v.number(), v.safeInteger())
const text = v.pipe(v.string(), v.maxLength(1_000))
const seconds = v.pipe(v.number(), v.finite())
const capturePoint = v.object({ node: text, stream: text, module: text })

function route<Question>(
  schema: v.GenericSchema<unknown, Question>,
  handle: (shown: PageSource, question: Question) => unknown,
): Route {
  return (source, query) => {
    const { success, output, issues } = v.safeParse(schema, query)
    if (!success) throw new StackError('ERR_BAD_ARGUMENT', v.summarize(issues))
    return handle(source, output)
  }
}

function controlsOf({ controls }: PageSource): LabControls {
  if (controls !== null) return controls
  throw new StackError('ERR_NOT_SUPPORTED', 'nothing runs here: the web UI shows what has happened')
}

const timelineIds = new WeakMap<Timeline, string>()

function idOf(timeline: Timeline): string {
  return timelineIds.getOrInsertComputed(timeline, () => randomUUID())
}

const checkCapturePoint = route(capturePoint, (_, at) => at)

export const startCapture = (
  source: PageSource,
  query: unknown,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> =>
  controlsOf(source).capture(checkCapturePoint(source, query) as PageJoint, signal)

export const ROUTES: Readonly<Record<string, Route>> = {
  'GET /api/lab': ({ timeline, origin, opening = {}, lesson = null }): LabReply => ({
    timelineId: idOf(timeline),
    outline: timeline.outline,
    origin,
    opening,
    lesson,
  }),
  'GET /api/now': route(
    v.object({ at: v.optional(id) }),
    ({ timeline, controls, code, load }, { at }): NowReply => ({
      timelineId: idOf(timeline),
      extent: timeline.extent,
      moment: timeline.moment(at),
      abilities: controls?.abilities() ?? null,
      findings: timeline.latestFindings(),
      ...(code && { code }),
      ...(load && { load }),
    }),
  ),
  'GET /api/rows': route(
    v.object({
      kinds: v.exactOptional(v.array(v.picklist(EVENT_KINDS))),
      nodes: v.exactOptional(v.array(text)),
      connection: v.exactOptional(text),
      key: v.exactOptional(text),
      acks: v.exactOptional(v.boolean()),
      opened: v.exactOptional(v.pipe(v.array(id), v.maxLength(16))),
      around: v.exactOptional(id),
      count: v.exactOptional(v.pipe(id, v.minValue(1))),
      selected: v.exactOptional(id),
    }),
    ({ timeline }, query: RowsQuery) => timeline.rows(query),
  ),
  'GET /api/why': route(v.object({ id }), ({ timeline }, query) => timeline.why(query.id)),
  'GET /api/plumbing': route(v.object({ node: text, at: v.optional(id) }), (source, { node, at }) => {
    if (at === undefined) source.controls?.lookAtPlumbing(node)
    return source.timeline.plumbing(node, at)
  }),
  'GET /api/connections': route(v.object({ at: v.optional(id) }), ({ timeline }, { at }) =>
    timeline.connections(at),
  ),
  'GET /api/plots': route(
    v.object({ name: text, at: v.optional(id), span: v.optional(v.tuple([seconds, seconds])) }),
    ({ timeline }, { name, at, span }) => timeline.plots(name, at, span),
  ),
  'GET /api/event': route(v.object({ seconds, by: v.picklist([1, -1]) }), ({ timeline }, query) =>
    timeline.eventAt(query.seconds, query.by),
  ),
  'POST /api/happen': route(v.object({ what: text }), (source, { what }) => controlsOf(source).happen(what)),
  'POST /api/pace': route(
    v.object({ pace: v.pipe(v.number(), v.minValue(0), v.maxValue(1_000)) }),
    (source, { pace }) => controlsOf(source).setPace(pace),
  ),
  'POST /api/plumb': route(
    v.variant('op', [
      v.object({
        op: v.literal('insert'),
        at: capturePoint,
        module: text,
        options: v.exactOptional(v.unknown()),
      }),
      v.object({ op: v.literal('remove'), at: capturePoint }),
    ]),
    (source, change) => controlsOf(source).plumb(change),
  ),
}
