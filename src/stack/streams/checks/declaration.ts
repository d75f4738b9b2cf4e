/** Checks the shape of a value that is meant to be a `ModuleInfo`. */
import { StackError } from '../../base/errors.ts'
import type { AnyModule } from '../module.ts'

/** Each required member with its type, and an example for the error message. */
const MEMBERS = [
  ['name', 'string', "name: 'mine'"],
  ['hiwat', 'number', 'hiwat: 65_536'],
  ['lowat', 'number', 'lowat: 16_384'],
  ['open', 'function', 'open: () => null'],
  ['close', 'function', 'close() {}'],
  ['read.put', 'function', 'read: { put: putnext }'],
  ['write.put', 'function', 'write: { put: putnext }'],
] as const

type Members = Partial<Record<string, Partial<Record<string, unknown>>>>

function wrongMembers(value: object): (typeof MEMBERS)[number][] {
  return MEMBERS.filter(([path, type]) => {
    const [key, inner] = path.split('.')
    const member = (value as Members)[key!]
    return typeof (inner === undefined ? member : member?.[inner]) !== type
  })
}

/** Returns true if a value looks like a module, but lacks a few required members. */
export function isIncompleteModule(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false
  const { length } = wrongMembers(value)
  const hasSide = [(value as Members)['read'], (value as Members)['write']].some(
    side => side instanceof Object,
  )
  return hasSide && length > 0 && length <= 4
}

/** @returns the end of a sentence that names the missing members and the remedy; null if none is missing */
export function missingMembers(value: object): string | null {
  const wrong = wrongMembers(value)
  if (wrong.length === 0) return null
  const names = wrong.map(([path, type]) => `the ${type} "${path}"`).join(' and ')
  return `lacks ${names}; add, for example: ${wrong.map(([, , example]) => example).join(', ')}`
}

export function mustBePolicy(policy: unknown, module: string): void {
  if (policy === undefined || policy === 'remove' || policy === 'stop') return
  throw new StackError(
    'ERR_BAD_CONFIG',
    `${module}: onFault must be "remove" or "stop", not ${String(policy)}`,
  )
}

/** Refuses a misspelt `onFault`. If that were ignored, a filter would open its link when it fails. */
export function mustSpellPolicy(declaration: object, module: string): void {
  for (const key of Object.keys(declaration)) {
    if (key === 'onFault' || !/fault|fail|error/i.test(key)) continue
    if (/^on[-_]?faults?$/i.test(key) || (declaration as Record<string, unknown>)[key] === 'stop')
      throw new StackError('ERR_BAD_CONFIG', `${module}: there is no setting "${key}"; write onFault`)
  }
}

export const isGenerator = (value: unknown): boolean =>
  Object.prototype.toString.call(value).endsWith('GeneratorFunction]')

export function checkPolicyOf(info: AnyModule): void {
  if ([info.read, info.write].some(({ put, service }) => isGenerator(put) || isGenerator(service)))
    throw new StackError(
      'ERR_BAD_CONFIG',
      `${info.name}: a procedure is a generator, so it would never run; remove the *`,
    )
  mustBePolicy(info.onFault, info.name)
  mustSpellPolicy(info, info.name)
}
