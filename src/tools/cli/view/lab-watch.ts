/** `putnext lab-watch`, which `view`, `connections` and `lab record` run on each machine of a lab. */
import type { Readable } from 'node:stream'
import { readMessages } from '../../../lab/machines/messages.ts'
import { RunningLab } from '../../../lab/netns/running-lab.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { ReportRequest } from '../../view/machine-follower.ts'
import { MachineReporter } from '../../view/machine-reporter.ts'
import type { Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'

export async function labWatch({ args, out, host, signal }: Invocation): Promise<void> {
  const features = await host.features()
  const lab = new RunningLab(features, args.required('LAB'), loadShim(), stateDirectory(host.env))
  if (lab.topology.machines === undefined)
    throw new UsageError(`the lab ${lab.name} was not started with --on`, 'watch it with: putnext view')
  const input = host.stdin as Readable
  const reporter = new MachineReporter(lab)
  signal.addEventListener('abort', () => input.destroy())
  try {
    for await (const request of readMessages<ReportRequest>(input))
      await out.bytes(Buffer.from(`${JSON.stringify(await reporter.handleRequest(request))}\n`))
  } finally {
    input.destroy()
    await reporter.stop()
  }
}
