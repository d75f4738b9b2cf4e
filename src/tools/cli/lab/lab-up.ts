import '../../../with-node-parts.ts'
import {
  bringUp,
  checkModuleFiles,
  namespacesOf,
  previewChange,
  reconfigure,
  trialConfigs,
} from '../../../lab/bring-up.ts'
import { checkOwnOptions, readLab } from '../../../lab/file/lab-file.ts'
import type { Topology } from '../../../lab/file/topology.ts'
import { LabDirectory } from '../../../lab/lab-directory.ts'
import { accessFor, isInside, runInLab, runInNewUserNamespace } from '../../../lab/netns/privileges.ts'
import { RunningLab } from '../../../lab/running-lab.ts'
import type { IperfReport } from '../../../lab/sim/for-players.ts'
import { trafficLine } from '../../../lab/sim/lab-traffic.ts'
import { isHealthy, labStatus } from '../../../lab/status.ts'
import { counted } from '../../../stack/base/counted.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED } from '../exit-codes.ts'
import { bytesText, rateText } from '../traffic/iperf-text.ts'
import { timed } from './timed.ts'

function describe(topology: Topology): unknown {
  const nodes = topology.nodes.map(({ name, kind, addresses }) => ({ name, kind, addresses }))
  return { name: topology.name, mode: topology.mode, namespaces: namespacesOf(topology), nodes }
}

export const labUp: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const file = args.required('FILE')
  const mode = args.string('mode')
  const seed = args.number('seed')
  const topology = readLab(file, {
    name: args.string('name'),
    portOffset: args.number('port-offset'),
    // Keep the running lab's addresses where the file does not specify any.
    running: name => new LabDirectory(name).readTopology(),
    // Skip warnings when this command was re-run inside the lab: the outer command has already printed them.
    ...(isInside() ? {} : { warn: text => out.warn(text) }),
    ...(mode === undefined ? {} : { mode }),
    ...(seed === undefined ? {} : { seed }),
  })
  await checkOwnOptions(file, topology)
  if (args.flag('dry-run')) {
    await checkModuleFiles(topology, topology.nodes)
    await (await import('../node/try-start.ts')).tryStartAll(trialConfigs(topology))
    const isChange = args.flag('reconfigure') && topology.mode === 'netns'
    const isUp = isChange && new LabDirectory(topology.name).exists
    const change = isUp ? previewChange(new RunningLab(topology.name, loadShim()), topology) : null
    const result = { ...(describe(topology) as object), ...(change === null ? {} : { change: change.nodes }) }
    out.report(result, () => JSON.stringify(result, null, 2))
    if (isChange)
      for (const line of change?.lines ?? [`the lab ${topology.name} is not up: all its nodes are new`])
        out.note(`dry run: ${line}`)
    return
  }
  if (topology.mode !== 'sim' && topology.events !== undefined)
    out.note(`the events of ${topology.name} do not happen: they need virtual time, as with --mode sim`)
  if (topology.mode === 'inproc') {
    await out.beginDaemon()
    const { runInForeground } = await import('../../../lab/inproc/inproc-foreground.ts')
    await runInForeground(topology, { say: timed(out), signal })
    out.report({ ...(describe(topology) as object), result: 'ended' })
    return EXIT_DONE
  }
  if (topology.mode === 'sim') return await simulate(topology, invocation)
  const isThere = new LabDirectory(topology.name).exists
  const changes = args.flag('reconfigure') && isThere
  // Re-run inside the lab if needed: a non-root user's lab keeps its network namespaces in its own user namespace.
  const inLab = changes ? runInLab(topology.name, signal) : null
  if (inLab !== null) {
    out.handOver()
    return await inLab
  }
  const access = accessFor(topology)
  if (access.way === 'user-namespace') {
    out.note(
      'not root: the lab comes up in a user namespace of its own (its namespaces are seen by "lab exec" only)',
    )
    out.handOver()
    return await runInNewUserNamespace(signal)
  }
  const say = timed(out)
  const shim = loadShim()
  const options = { shim, inUserNamespace: isInside(), say, signal }
  const result = await (changes ? reconfigure(topology, options) : bringUp(topology, options))
  out.report({ ...(describe(topology) as object), result })
  if (result !== 'already') {
    say(`the lab ${topology.name} is up`)
    return
  }
  say(`the lab ${topology.name} is up already, nothing was done`)
  if (isHealthy(await labStatus(new RunningLab(topology.name, shim)))) return
  out.note(
    `but not all of it is healthy: "lab status ${topology.name}" shows details, "lab fault start NODE" starts a node`,
  )
  return EXIT_FAILED
}

async function simulate(topology: Topology, { args, out, signal }: Invocation): Promise<number> {
  const { simulateLab } = await import('../../../lab/sim/lab.ts')
  const { withSite } = await import('../../../lab/inproc/inproc-foreground.ts')
  // In virtual time the events are the result, so print them as output instead of progress.
  const say = (text: string): void => (out.json || out.quiet ? out.note(text) : out.line(text))
  const [seconds, secondsPerSecond] = [args.number('seconds'), args.number('pace')]
  if (secondsPerSecond !== undefined) await out.beginDaemon()
  const results: string[] = []
  const onResult = (text: string): void => void results.push(text)
  const options = { say, onResult, ...(seconds === undefined ? {} : { seconds }) }
  const report =
    secondsPerSecond === undefined
      ? await simulateLab(topology, options)
      : await withSite(topology, { say }, site =>
          simulateLab(topology, { ...options, pace: { secondsPerSecond, signal, site } }),
        )
  const lines = [
    ...report.traffic.map(one => trafficLine(one).text),
    ...report.iperf.map(iperfText),
    ...results,
  ]
  if (report.commands.length > 0)
    lines.push('the commands, as events of the lab file:', ...report.commands.map(event => `  - ${event}`))
  out.report(
    { name: topology.name, mode: topology.mode, ...report },
    [...lines, `${report.packets} packets in ${report.seconds} s, trace ${report.trace}`].join('\n'),
  )
  return EXIT_DONE
}

function iperfText({ from, to, seconds, received, bitsPerSecond, retransmits, failed }: IperfReport): string {
  const result =
    failed ??
    `${bytesText(received)} in ${seconds.toFixed(3)} s, ${rateText(bitsPerSecond)}, ${counted(retransmits, 'segment')} sent again`
  return `iperf ${from} -> ${to}: ${result}`
}
