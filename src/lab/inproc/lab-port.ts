/** The control port of a single-process lab. Other commands use it to query the links and trigger events. */

import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { errorResponse, readText, sendJson } from '../../node/control/control.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import { StackError } from '../../stack/base/errors.ts'
import { parseJson } from '../../stack/base/text/json.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { createServer } from '../../stack/host/node-http.ts'
import { listenOnSocket } from '../../stack/host/socket-file.ts'
import type { FaultState } from '../file/events/differences.ts'
import type { InprocCertifier } from '../lab-feature.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import type { Topology } from '../topology/topology.ts'
import { WHOLE_LAB } from './lab-client.ts'
import type { LabWatch } from './lab-watch.ts'
import type { WireStatus } from './wire-faults.ts'

/** The interface of a single-process lab for other commands. */
export interface LiveLab {
  readonly topology: Topology
  /** @internal */
  readonly certifier: InprocCertifier | undefined
  readonly watch: LabWatch
  /** Virtual seconds per real second, which may be changed. Absent or null in real time. */
  pace?: number | null
  /** The current impairments, cuts and partition of the lab's wires. */
  linkStatus(): WireStatus
  faultState(): FaultState
  verdict?(): Verdict
  /**
   * Executes an event now.
   * @param what - the event in lab file syntax, such as `cut n1--n2`
   * @throws StackError or RangeError if it cannot be executed
   */
  happen(what: string): Promise<void>
}

/** Interval between two reports of a lab that is watched, in ms of real time. */
export const REPORT_MS = 50
/** Most bytes that wait for a reader of `GET /watch`. A slower reader is disconnected. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024

/** One line of `GET /watch`. */
export interface LabNotice {
  readonly entries: readonly TimelineEntry[]
  readonly pace: number | null
}

/** Sends the lab's entries until the reader goes. */
function sendNotice(lab: LiveLab, response: ServerResponse, hasPackets: boolean): void {
  let pace: number | null | undefined
  const send = (entries: LabNotice['entries']): void => {
    pace = lab.pace ?? null
    if (response.writableLength > WAITING_BYTES_MAX) response.destroy()
    else response.write(`${JSON.stringify({ entries, pace } satisfies LabNotice)}\n`)
  }
  response.writeHead(200, { 'content-type': 'application/x-ndjson' })
  const stop = lab.watch.follow(send, hasPackets)
  const reports = setInterval(() => {
    lab.watch.report()
    if (pace !== (lab.pace ?? null)) send([])
  }, REPORT_MS)
  response.once('close', () => {
    clearInterval(reports)
    stop()
  })
}

/** Does what a request asks for. */
async function handleRequest(lab: LiveLab, request: IncomingMessage): Promise<void> {
  const text = await readText(request)
  if (text === '') return
  const value = parseJson(text)
  if (request.url === '/look') return lab.watch.inspectPlumbing(String(value))
  if (request.url !== '/pace') return lab.happen(value as string)
  if (typeof lab.pace !== 'number') throw new RangeError('this lab runs in real time')
  if (typeof value !== 'number' || !(value >= 0))
    throw new RangeError('the pace must be a number, 0 or greater')
  lab.pace = value
}

/** @throws StackError as {@link listenOnSocket} */
export async function openLabPort(lab: LiveLab, directory: LabDirectory): Promise<Server> {
  const server = createServer(async (request, response) => {
    try {
      if (request.url === '/watch') return sendNotice(lab, response, request.method !== 'POST')
      if (request.url === '/verdict') return sendJson(response, 200, lab.verdict?.())
      await handleRequest(lab, request)
      sendJson(response, 200, { ...lab.linkStatus(), state: lab.faultState() })
    } catch (error) {
      const isBad = error instanceof RangeError || error instanceof SyntaxError
      const reported = isBad ? new StackError('ERR_BAD_ARGUMENT', error.message) : error
      const { status, document } = errorResponse(reported)
      sendJson(response, status, document)
    }
  })
  await listenOnSocket(server, directory.socket(WHOLE_LAB))
  return server
}
