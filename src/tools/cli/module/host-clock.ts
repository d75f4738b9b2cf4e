/** Finds hooks that read the host's clock, which does not follow a simulation. It sees only the hooks' own text. */
import { kindOf, originOf } from '../../../stack/checks/declaration.ts'
import { functionSource, hooksOf, memberAt } from '../../../stack/checks/definition.ts'
import { KINDS, type KindName } from '../../../stack/checks/kinds.ts'

const HOST_CLOCK = /\b(Date\.now\(\)|new Date\(\)|performance\.now\(\)|process\.hrtime)/

const NODE_CLOCKS: Partial<Record<KindName, string>> = {
  plain: 'q.stream.runtime.clock.now()',
  packet: 'packet.nowMs',
  connection: 'connection.nowMs',
}

export function hostClockWarnings(module: { readonly name: string }): string[] {
  const kind = kindOf(module)!
  const clock = NODE_CLOCKS[kind]
  if (clock === undefined) return []
  const definition = originOf(module)?.definition ?? module
  return Object.keys(hooksOf(KINDS[kind], definition)).flatMap(hook => {
    const call = HOST_CLOCK.exec(functionSource(memberAt(definition, hook)))?.[0]
    return call
      ? `${module.name}: "${hook}" uses ${call}, which does not follow a simulation's time; use ${clock}`
      : []
  })
}
