/** `lab-machine`: answers a {@link MachineRequest} on one machine of a lab. */

import type { Writable } from 'node:stream'
import { json } from 'node:stream/consumers'
import { pingAllPairs } from '../../../lab/inspect/all-pairs.ts'
import type { MachineAnswer, MachineRequest } from '../../../lab/inspect/machine-request.ts'
import { labStatus } from '../../../lab/inspect/status.ts'
import { applyEvent, faultState } from '../../../lab/netns/apply-event.ts'
import { RunningLab } from '../../../lab/netns/running-lab.ts'
import { errorSummary } from '../../../stack/base/serialized-error.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE } from '../exit-codes.ts'

async function perform(request: MachineRequest, { args, host, signal }: Invocation): Promise<unknown> {
  const features = await host.features()
  const lab = new RunningLab(features, args.required('LAB'), loadShim())
  switch (request.kind) {
    case 'status':
      return await labStatus(lab)
    case 'faults':
      return faultState(lab)
    case 'ping':
      return await pingAllPairs(lab, signal, request.stopped, request.sample)
    case 'apply': {
      const before = faultState(lab)
      await applyEvent(lab, request.event, signal)
      return [before, faultState(lab)]
    }
    case 'capture': {
      const { namespaceRecorder } = await import('../../../lab/capture/namespace-recorder.ts')
      return await namespaceRecorder(lab, request.node, request.options)(
        host.stdout as Writable,
        signal,
        () => {},
      )
    }
  }
}

export const labMachine: CommandRun = async invocation => {
  const { stdin, stderr } = invocation.host
  let reply: MachineAnswer<unknown>
  try {
    reply = { result: await perform((await json(stdin)) as MachineRequest, invocation) }
  } catch (error) {
    reply = { error: errorSummary(error) }
  }
  stderr.write(`\n${JSON.stringify(reply)}\n`)
  return EXIT_DONE
}
