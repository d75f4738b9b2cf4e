/** The port of a lab that runs in one process: other commands ask how its links are, and let things happen. */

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
  /** The current effect of its wires on packets. */
  linkStatus(): WireStatus
  /**
   * Lets something happen now.
   * @param what - as in a lab file: `cut n1--n2`
   * @throws StackError or RangeError that says why not
   */
  happen(what: string): Promise<void>
}

/** The process of a lab that is in one, and its socket. */
export const WHOLE_LAB = '(lab)'
/** A node that ends in order waits for its peers. */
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

/** @param what - what is to happen; nothing if left out @returns the wires as they are then @throws StackError of the lab's */
export function askLab(directory: LabDirectory, what?: string): Promise<WireStatus> {
  return new ControlClient(directory.socket(WHOLE_LAB), ANSWER_MS).json('POST', '/', what)
}
