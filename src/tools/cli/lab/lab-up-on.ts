/** `lab up --on`: a lab on several machines. */
import { refuseAcrossMachines } from '../../../lab/file/across-machines.ts'
import { inNetworks } from '../../../lab/machines/addresses.ts'
import { parseEngine } from '../../../lab/machines/engines.ts'
import { type LaunchPlan, type LaunchResult, launch } from '../../../lab/machines/launch.ts'
import { delayWarnings, formatRoundTrip } from '../../../lab/machines/round-trips.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import type { Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { timed } from './timed.ts'

const SILENCE_MS = 10_000
/** Most round trips that are listed. A lab with more shows its longest ones. */
const LISTED_MAX = 10

/** Checks the options and the lab, and starts nothing. */
export function planLaunch(on: string, lab: Topology, { args, host }: Invocation): LaunchPlan {
  if (process.platform !== 'linux' && !args.flag('dry-run'))
    throw new StackError('ERR_NOT_SUPPORTED', '--on needs Linux on this machine too', {
      hint: 'log in to one of the machines, and run the command there',
    })
  if (args.flag('reconfigure'))
    throw new UsageError(
      '--reconfigure cannot change a lab on several machines',
      `run "putnext lab down ${lab.name}", and bring the lab up again`,
    )
  if (args.flag('play'))
    throw new UsageError(
      '--play cannot play events on several machines',
      'bring the lab up without --play, and use "lab fault" and "lab exec"',
    )
  const { engine, hosts } = parseEngine(on)
  const image = args.string('image')
  if (image !== undefined && engine.takesImage !== true)
    throw new UsageError(`--on ${on} uses no image`, 'leave out --image')
  const patch = args.string('pod-patch')
  if (patch !== undefined && engine.takesImage !== true)
    throw new UsageError(`--on ${on} has no pods`, 'leave out --pod-patch')
  const request = {
    lab: lab.name,
    hosts,
    count: args.number('machines'),
    image,
    podPatch: patch === undefined ? undefined : readTextFile(patch),
    options: args.strings('engine-option'),
  }
  const length = engine.count(request, host.env)
  const names = Array.from({ length }, (_, machine) => hosts[machine] ?? String(machine + 1))
  const topology = { ...lab, machines: { names, here: null } }
  refuseAcrossMachines(topology)
  const networks = args.strings('network')
  inNetworks(networks)
  const [port = 0, silenceMs = SILENCE_MS] = [args.number('udp-port'), args.number('silence')]
  const job = on === 'slurm' ? host.env['SLURM_JOB_ID'] : undefined
  return { topology, on, request, port, silenceMs, networks, job }
}

/** @returns the topology with the machines' real names, and the fields that the command reports */
export async function launchLab(
  plan: LaunchPlan,
  { out, signal }: Invocation,
): Promise<{ topology: Topology; result: LaunchResult['result']; roundTrips: object[]; grants: object[] }> {
  const print = timed(out)
  const { result, roundTrips, grants } = await launch(plan, print, signal)
  const topology = new LabDirectory(plan.topology.name).readTopology() ?? plan.topology
  const { names } = topology.machines!
  const longest = roundTrips.toSorted((a, b) => b.roundTripMs - a.roundTripMs).slice(0, LISTED_MAX)
  for (const trip of roundTrips) if (longest.includes(trip)) print(formatRoundTrip(topology, trip))
  for (const warning of delayWarnings(topology, roundTrips)) out.warn(warning)
  const detail = result === 'already' ? 'already, nothing was done' : `on ${counted(names.length, 'machine')}`
  print(`the lab ${topology.name} is up ${detail}`)
  const named = roundTrips.map(trip => ({ ...trip, machines: trip.machines.map(machine => names[machine]) }))
  const granted = grants.map((grant, at) => ({ machine: names[at], ...grant }))
  return { topology, result, roundTrips: named, grants: granted }
}
