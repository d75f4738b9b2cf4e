/** The control port of a single-process lab. Other commands use it to query the links and trigger events. */

import { createServer, type Server } from 'node:http'
import { StackError } from '../base/errors.ts'
import { parseJson } from '../base/json.ts'
import { listenOnSocket } from '../host/socket-file.ts'
import { errorAnswer, readText, sendJson } from '../node/control.ts'
import { ControlClient } from '../node/control-client.ts'
import type { LabDirectory } from './lab-directory.ts'
import type { Topology } from './topology.ts'
import type { WireStatus } from './wire-faults.ts'

/** The interface of a single-process lab for other commands. */
export interface LiveLab {
  readonly topology: Topology
  /** The authority of a lab with `trust`. */
  readonly authority?: { save(directory: LabDirectory): void } | null
  /** The current impairments, cuts and partition of the lab's wires. */
  linkStatus(): WireStatus
  /**
   * Executes an event now.
   * @param what - the event in lab file syntax, such as `cut n1--n2`
   * @throws StackError or RangeError if it cannot be executed
   */
  happen(what: string): Promise<void>
}

/** Name used for a single-process lab's process and its socket. */
export const WHOLE_LAB = '(lab)'
/** Timeout in ms. Long, because a node that stops gracefully waits for its peers. */
const ANSWER_MS = 60_000

/** @throws StackError as {@link listenOnSocket} */
export async function openLabPort(lab: LiveLab, directory: LabDirectory): Promise<Server> {
  const server = createServer(async (request, response) => {
    try {
      const what = await readText(request)
      if (what !== '') await lab.happen(parseJson(what) as Parameters<LiveLab['happen']>[0])
      sendJson(response, 200, lab.linkStatus())
    } catch (error) {
      const isBad = error instanceof RangeError || error instanceof SyntaxError
      const reported = isBad ? new StackError('ERR_BAD_ARGUMENT', error.message) : error
      const { status, document } = errorAnswer(reported)
      sendJson(response, status, document)
    }
  })
  await listenOnSocket(server, directory.socket(WHOLE_LAB))
  return server
}

/**
 * @param what - an event to execute; omit to only query
 * @returns the resulting state of the wires
 * @throws StackError from the lab
 */
export function askLab(directory: LabDirectory, what?: string): Promise<WireStatus> {
  return new ControlClient(directory.socket(WHOLE_LAB), ANSWER_MS).json('POST', '/', what)
}
