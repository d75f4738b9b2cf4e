/** Loads and checks the files of `--arm`. */
import { inspect } from 'node:util'
import type { Features } from '../../../node/features.ts'
import { importFile } from '../../../node/modules/module-loader.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { isModuleInfo } from '../../../stack/checks/declaration.ts'
import { builtinModules } from '../end/stack.ts'
import type { UserPush } from '../end/user-code.ts'
import type { ArmIoModes } from './arm-format.ts'
import { ARM_TEXTS, type ArmText, armName, type CopySteps, MTU_LARGE, STEPS } from './copies-steps.ts'

export interface UserArm extends ArmIoModes, ArmText {
  readonly path: string
  /** Id of the arm to compare with. */
  readonly against: string
  readonly steps: CopySteps
  readonly connection: readonly UserPush[]
  readonly link: readonly UserPush[]
}

const ARMS_MAX = 8
const MTU_MIN = 576
const KEYS = ['version', 'name', 'against', 'modules', 'read', 'write', 'device']
const MODULE = 'a ModuleInfo (name, hiwat, lowat, open, close, read.put, write.put)'
const ONE_EACH = 'each arm of yours needs its own file and its own --arm'
const EXAMPLE = "an arm looks like this: export default { version: 1, name: 'mine', write: 'owned' }"

/** @throws StackError `ERR_BAD_CONFIG` that names the file and the key, `ERR_NOT_FOUND` */
export async function loadArms(features: Features, files: readonly string[]): Promise<UserArm[]> {
  if (files.length > ARMS_MAX) refuse(`a run takes at most ${ARMS_MAX} arms`, 'split them over several runs')
  const arms = await Promise.all(files.map(file => loadArm(features, file)))
  const builtIn = Object.keys(ARM_TEXTS).flatMap(id => [id, armName(id)])
  for (const arm of arms) {
    const otherNames = arms.filter(other => other !== arm).map(({ name }) => name)
    if ([...builtIn, 'write', ...otherNames].includes(arm.name))
      refuse(`${arm.path}: another arm has the name "${arm.name}"`, 'give each arm a name of its own')
    const known = ['standard', 'read-write', ...otherNames]
    if (!known.includes(armName(arm.against)))
      refuseValue(`${arm.path}: against`, `one of ${known.join(', ')}`, arm.against, ONE_EACH)
  }
  return arms
}

export async function loadArm(features: Features, file: string): Promise<UserArm> {
  const { path, exported } = await importFile(file, process.cwd())
  const given = exported['default'] as { version?: unknown } | undefined
  if (isModuleInfo(given)) refuse(`${path} exports a module, not an arm`, 'measure it with --module')
  if (Array.isArray(given)) refuse(`${path} exports a list, not an arm`, ONE_EACH)
  if (given == null) refuse(`${path} has no default export`)
  if (given.version !== 1) refuseValue(`${path}: version`, '1', given.version)
  const arm = fields(path, given, KEYS)
  const { name, against = 'standard' } = arm
  if (typeof name !== 'string' || !/^[a-z][a-z0-9-]{1,23}$/.test(name) || name in Object.prototype)
    refuseValue(`${path}: name`, '2 to 24 lower-case letters, digits and hyphens, with a letter first', name)
  const { mtu = STEPS.g.mtu, ...device } = fields(`${path}: device`, arm['device'], ['mtu', 'offload'])
  if (typeof mtu !== 'number' || !Number.isInteger(mtu) || mtu < MTU_MIN || mtu > MTU_LARGE)
    refuseValue(`${path}: device.mtu`, `a whole number from ${MTU_MIN} to ${MTU_LARGE}`, mtu)
  const offload = choice(`${path}: device.offload`, device['offload'], ['segmentation', 'checksum', 'none'])
  const modules = fields(`${path}: modules`, arm['modules'], ['connection', 'link'])
  const connection = pushes(features, `${path}: modules.connection`, modules['connection'])
  const link = pushes(features, `${path}: modules.link`, modules['link'])
  const read = choice(`${path}: read`, arm['read'], ['messages', 'copy'])
  const write = choice(`${path}: write`, arm['write'], ['messages', 'copy', 'owned'])
  const names = [...connection, ...link].map(({ info }) => info.name).join(', ') || 'none'
  const description = `Modules: ${names}; read: ${read}; write: ${write}; MTU: ${mtu}; offload: ${offload}.`
  const steps = { ...STEPS.g, mtu, offload }
  const id = against === 'standard' ? 'g' : String(against)
  return { path, name, title: name, what: description, against: id, read, write, steps, connection, link }
}

function refuse(text: string, hint = EXAMPLE): never {
  throw new StackError('ERR_BAD_CONFIG', text, { hint })
}

function refuseValue(where: string, wanted: string, value: unknown, hint?: string): never {
  refuse(
    `${where} must be ${wanted}, but is ${value === undefined ? 'missing' : inspect(value, false, 0)}`,
    hint,
  )
}

function fields(where: string, value: unknown = {}, keys: readonly string[]): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    refuseValue(where, `an object with ${keys.join(' or ')}`, value)
  for (const key of Object.keys(value))
    if (!keys.includes(key)) refuse(`${where} has the unknown key "${key}"`, didYouMean(key, keys))
  return value as Record<string, unknown>
}

/** @param words - the first is the default */
function choice<const Word extends string>(where: string, value: unknown, words: readonly Word[]): Word {
  if (value === undefined) return words[0]!
  return words.find(word => word === value) ?? refuseValue(where, `one of ${words.join(', ')}`, value)
}

function pushes(features: Features, where: string, list: unknown = []): UserPush[] {
  if (!Array.isArray(list)) refuseValue(where, 'a list', list)
  const registry = builtinModules(features)
  return list.map((entry, i) => {
    const at = `${where}[${i}]`
    const { module = entry, options } = entry?.module ? fields(at, entry, ['module', 'options']) : {}
    if (isModuleInfo(module)) return { info: module, options }
    if (typeof module !== 'string') refuseValue(at, `${MODULE} or the name of a built-in module`, module)
    return { info: registry.find(choice(at, module, registry.names())), options }
  })
}
