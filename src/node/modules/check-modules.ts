/** Checks a node's pushed modules in a dry run. Their names are known only after their files are loaded. */

import { StackError } from '../../stack/base/errors.ts'
import { withoutOptions } from '../../stack/base/named-options.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { thrownMessage } from '../../stack/base/user-code.ts'
import type { AnyDiscipline } from '../../stack/module/impair/discipline.ts'
import { checkQueues } from '../../stack/module/impair/disciplines.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { OUTBOUND } from '../../stack/module/outbound.ts'
import { type PushSpec, Registry } from '../../stack/streams/registry.ts'
import {
  controlTable,
  findCongestion,
  findControl,
  needsEcn,
  optionsProblem,
} from '../../stack/transport/congestion/controls.ts'
import { isProtocol, needsOneProcessor } from '../../stack/transport/custom.ts'
import type { SigningConfig } from '../base/code-source.ts'
import type { SemanticError } from '../config/semantic-checks.ts'
import type { Features } from '../features.ts'
import { registerBuiltinModules } from './builtin-modules.ts'
import { loadModuleFile, trialCode } from './module-loader.ts'
import { nameModules, nameOfModule } from './module-names.ts'
import { checkClaim, claimOf, type DriverUse, findDriver, type LowerClaim } from './own-driver.ts'

/** Modules that the stack and the loop of a running node register. */
const RUNTIME_MODULES = ['ether', 'bypass']

/**
 * @param files - the node's `modules`
 * @param pushes - the modules to push, keyed by a location for messages, such as `link w0`
 * @param drivers - the users' drivers, each with the name of its link
 * @returns the names of the protocols in the files
 * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG`, as starting the node would
 */
export async function checkModules(
  features: Features,
  files: readonly string[],
  pushes: Readonly<Record<string, PushSpec[]>>,
  directory: string,
  signing?: SigningConfig,
  processors: number | 'auto' = 1,
  drivers: readonly (DriverUse & { readonly name: string })[] = [],
): Promise<string[]> {
  const code = await trialCode(features, signing, directory)
  const registry = new Registry()
  registerBuiltinModules(features, registry)
  const own = new Set<string>()
  const ownQueues = new Map<string, AnyDiscipline>()
  const contents = new Map<string, string>()
  const load = async (file: string): Promise<string[]> => {
    const { modules, queues, controls } = await loadModuleFile(file, directory, code)
    const defined = Object.entries({
      module: modules,
      queue: queues,
      'congestion control': controls,
    }).flatMap(([noun, all]) => all.map(({ name }) => `the ${noun} "${name}"`))
    contents.set(file, `; ${file} defines ${defined.join(', ')}`)
    for (const queue of queues) ownQueues.set(queue.name, queue)
    for (const info of modules.filter(({ name }) => !own.has(name))) {
      if (isProtocol(info) && processors !== 1) throw needsOneProcessor(info.name)
      registry.register(info)
      own.add(info.name)
    }
    return modules.map(({ name }) => name)
  }
  for (const file of files) await load(file)
  const claims = new Map<string, LowerClaim[]>()
  for (const use of drivers) {
    try {
      const module = await nameOfModule(use.module, { registry, directory, load })
      const claim = claimOf(use.name, use, findDriver(registry, { ...use, module }))
      for (const lower of use.lower) {
        const others = claims.get(lower) ?? []
        checkClaim(lower, claim, others)
        claims.set(lower, [...others, claim])
      }
    } catch (error) {
      const known = error instanceof StackError ? error : undefined
      const more = { cause: error, ...(known?.hint && { hint: known.hint }) }
      throw new StackError(known?.code ?? 'ERR_BAD_CONFIG', `link ${use.name}: ${thrownMessage(error)}`, more)
    }
  }
  const toName = Object.entries(pushes).map(
    ([location, specs]) =>
      [
        location,
        specs.filter(({ module }) => module !== OUTBOUND && !RUNTIME_MODULES.includes(module)),
      ] as const,
  )
  const named = await nameModules(
    { links: [], autopush: Object.fromEntries(toName) },
    { registry, directory, load },
  )
  for (const { module, options } of Object.values(pushes).flat())
    if (module === 'impair') checkQueues(parseImpairOptions(options), ownQueues)
  const offered = files.map(file => contents.get(file)).join('')
  for (const [location, specs] of Object.entries(named.autopush))
    for (const { module } of specs)
      if (!registry.has(module))
        throw new StackError('ERR_NOT_FOUND', `${location}: no module named "${module}"${offered}`, {
          hint: didYouMean(module, [...registry.names(), ...RUNTIME_MODULES]),
        })
  return [...own].filter(name => isProtocol(registry.find(name)))
}

/**
 * Checks that a node's congestion control is built in or in one of `files`, and can run with the node's settings.
 * @returns the mistake, with its path
 */
export async function checkCongestion(
  features: Features,
  {
    tcp,
    signing,
  }: {
    readonly tcp?: { readonly congestion?: unknown; readonly ecn?: unknown }
    readonly signing?: SigningConfig
  },
  files: readonly string[],
  directory: string,
): Promise<SemanticError[]> {
  if (tcp?.congestion === undefined || findCongestion(tcp.congestion) !== undefined) return []
  const text = String(tcp.congestion)
  const own = []
  const code = await trialCode(features, signing, directory)
  for (const file of files) own.push(...(await loadModuleFile(file, directory, code)).controls)
  const controls = controlTable(own)
  const control = findControl(text, controls)
  const message =
    control === undefined
      ? `no congestion control is named "${withoutOptions(text)}"; known: ${[...controls.keys()].join(', ')}; list a control's file under "modules"`
      : needsEcn(control) && refusesEcn(tcp)
        ? `the congestion control ${control.name} needs ECN; remove "ecn: 0"`
        : optionsProblem(text, controls)
  return message === null ? [] : [{ path: ['tcp', 'congestion'], message }]
}

/** @param tcp - a node's settings, as its file has them */
export const refusesEcn = (tcp?: { readonly ecn?: unknown }): boolean => Number(tcp?.ecn) === 0
