/**
 * Emits a Lua dissector for Wireshark and tshark: the generic table-driven reader (`dissector-lua.ts`), followed by
 * tables that describe the interface.
 */

import { DISSECTOR_LUA } from './dissector-lua.ts'
import type { IdlField, IdlInterface, NamedType, WireType } from './model.ts'

export function emitDissector({ types, programs }: IdlInterface, name: string): string {
  const description = types.map(type => `T[${luaString(type.name)}] = ${typeTable(type)}`)
  const versions = programs.flatMap(program =>
    program.versions.map(version => {
      const procedures = version.procedures.map(({ name: own, number, parameters, result }) => {
        const fields = `{${parameters.map(fieldTable).join(', ')}}`
        return `  [${number}] = {name = ${luaString(own)}, arguments = ${fields}, result = ${wireTable(result)}},\n`
      })
      const key = `${program.number} .. "." .. ${version.number}`
      return `V[${key}] = {name = ${luaString(`${program.name} version ${version.number}`)}, procedures = {\n${procedures.join('')}}}`
    }),
  )
  const head = `-- Made by putnext rpcgen. To use it: wireshark -X lua_script:${name}.lua, or put it among the plugins.\n`
  const id = name.replace(/[^a-z0-9]/g, '_')
  const start = `local NAME = ${luaString(`putnext_${id}`)}\nlocal TITLE = ${luaString(`${name}.x over ONC RPC`)}\nlocal T, V = {}, {}\n`
  return [head + start, ...description, ...versions, DISSECTOR_LUA].join('\n')
}

function typeTable({ body }: NamedType): string {
  switch (body.kind) {
    case 'alias':
      return wireTable(body.type)
    case 'enum':
      return `{kind = "enum", names = {${body.members.map(({ name, value }) => `[${value}] = ${luaString(name)}`).join(', ')}}}`
    case 'struct':
      return `{kind = "struct", fields = {${body.fields.map(fieldTable).join(', ')}}}`
    case 'union': {
      const arms = body.arms.filter(({ isDefault }) => !isDefault)
      const cases = arms.flatMap(({ cases, field }) =>
        cases.map(({ value }) => `[${value}] = ${field === null ? 'false' : fieldTable(field)}`),
      )
      const rest = body.arms.find(({ isDefault }) => isDefault)?.field ?? null
      const last = rest === null ? '' : `, rest = ${fieldTable(rest)}`
      return `{kind = "union", discriminant = ${fieldTable(body.discriminant)}, cases = {${cases.join(', ')}}${last}}`
    }
  }
}

function fieldTable({ name, type }: IdlField): string {
  return `{name = ${luaString(name)}, type = ${wireTable(type)}}`
}

function wireTable(type: WireType): string {
  switch (type.kind) {
    case 'void':
      return '{kind = "void"}'
    case 'primitive':
      return `{kind = ${luaString(type.primitive)}}`
    case 'named':
      return `{kind = "named", name = ${luaString(type.type.name)}}`
    case 'string':
      return '{kind = "string"}'
    case 'opaque':
      return type.isFixed ? `{kind = "fixed opaque", size = ${type.size}}` : '{kind = "opaque"}'
    case 'array':
      return type.isFixed
        ? `{kind = "fixed array", size = ${type.size}, of = ${wireTable(type.element)}}`
        : `{kind = "array", of = ${wireTable(type.element)}}`
    case 'optional':
      return `{kind = "optional", of = ${wireTable(type.element)}}`
  }
}

function luaString(value: string): string {
  return JSON.stringify(value)
}
