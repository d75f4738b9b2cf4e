/** `putnext node power`. */
import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { knownLabs, LabDirectory } from '../../../lab/state/lab-directory.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import { readNodeConfig } from '../../../node/config/config.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import type { CommandRun, Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import type { ProductConfig, ProductLabNode } from '../../shared/product-types.ts'
import { POWER_REQUESTS, type PowerRequest } from '../service/power/options.ts'
import { type PoweredNode, type PowerResult, switchPower } from '../service/power/run.ts'
import { queryCentre } from './query-centre.ts'

interface LocalPower extends PoweredNode {
  readonly power: unknown
  readonly directory: string | undefined
  /** True for a lab's managed node that has no commands in the lab file. */
  readonly usesCentre?: boolean
}

export const nodePower: CommandRun = async invocation => {
  const { args, out } = invocation
  const [target, word] = [args.required('NODE'), args.required('ACTION')]
  const action = POWER_REQUESTS.find(known => known === word)
  if (action === undefined)
    throw new UsageError(`there is no action "${word}"`, didYouMean(word, POWER_REQUESTS))
  const result = await out.waitFor(
    `waiting for the power of ${target}`,
    switchNode(invocation, target, action),
  )
  if (action !== 'state' && result.output !== '') out.detail(result.output)
  const state = result.state ?? result.output
  const text = { on: 'switched on', off: 'switched off', cycle: 'switched off and on', state }[action]
  out.report(result, `${result.name}: ${text}`)
}

async function switchNode(
  invocation: Invocation,
  target: string,
  action: PowerRequest,
): Promise<PowerResult> {
  const { args, signal } = invocation
  const features = await invocation.host.features()
  const local =
    args.string('centre') === undefined
      ? (powerFromFile(features, target) ?? powerFromLab(target, invocation))
      : null
  if (local !== null && local.usesCentre !== true)
    return await switchPower(local.power, action, local, { directory: local.directory, signal })
  const command = action === 'state' ? 'centre.power-state' : 'centre.power'
  return (await queryCentre<PowerResult>(invocation, local?.name ?? target, command, { action })).answer
}

/** Only a path counts as a file, so that a stray file with a node's name cannot supply the commands. */
function powerFromFile(features: Features, path: string): LocalPower | null {
  const isPath = path.includes('/') && statSync(path, { throwIfNoEntry: false })?.isFile() === true
  if (!isPath && !/\.(?:ya?ml|json)$/.test(path)) return null
  const { name, power, centre }: ProductConfig = readNodeConfig(features, path)
  return { name, power, labels: centre?.labels ?? {}, directory: dirname(path) }
}

/** A lab's record outlasts its nodes, so this also finds one that is off. */
function powerFromLab(target: string, { host }: Invocation): LocalPower | null {
  const state = stateDirectory(host.env)
  const found = knownLabs(state).flatMap(lab =>
    (new LabDirectory(lab, state).readTopology()?.nodes ?? [])
      .filter(({ name }) => target === name || target === `${lab}/${name}`)
      .map(node => ({ lab, node })),
  )
  if (found.length > 1)
    throw new StackError('ERR_NOT_FOUND', `more than one node is named ${target}`, {
      hint: `choose one: ${found.map(({ lab }) => `${lab}/${target}`).join(', ')}`,
    })
  if (found[0] === undefined) return null
  const { name, power, centre }: ProductLabNode = found[0].node
  const given = typeof centre === 'object' && 'labels' in centre ? centre.labels : undefined
  const labels = Object.fromEntries(Object.entries(given ?? {}).map(([key, value]) => [key, String(value)]))
  const usesCentre = power === undefined && centre !== undefined
  return { name, labels, usesCentre, power: power?.commands, directory: power?.directory }
}
