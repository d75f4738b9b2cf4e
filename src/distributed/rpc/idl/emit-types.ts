/**
 * Emits constants and types, each type with its codec. Enums become objects of numbers, structs become interfaces, and
 * unions become union types.
 */
import { formatAssignment, quoted, tsdoc, WIDTH } from './code.ts'
import { emitCodec } from './emit-codecs.ts'
import type { Constant, IdlField, IdlInterface, NamedType, TypeBody, WireType } from './model.ts'
import { memberName } from './names.ts'
import type { FileScope } from './scope.ts'
import { visibleFields } from './typescript-names.ts'
import { type TypeChoice, type UnionBody, unionText } from './union-arms.ts'

/** @returns the paragraphs of the file */
export function emitTypes(from: IdlInterface, scope: FileScope): string[] {
  return [
    from.constants.map(one => tsdoc(one.doc) + constant(one)).join(''),
    ...sortByDependency(from.types).map(
      type => tsdoc(typeDoc(type)) + emitType(type, scope) + emitCodec(type, scope),
    ),
  ]
}

/** Sorts types so that the codecs a typedef or a union's discriminant needs at load time come first. */
function sortByDependency(types: readonly NamedType[]): NamedType[] {
  const ordered = new Set<NamedType>()
  const emitInOrder = (type: NamedType): void => {
    if (ordered.has(type)) return
    if (type.body.kind === 'alias') visit(type.body.type)
    if (type.body.kind === 'union') visit(type.body.discriminant.type)
    ordered.add(type)
  }
  const visit = (type: WireType): void => {
    if (type.kind === 'named') emitInOrder(type.type)
    else if (type.kind === 'array' || type.kind === 'optional') visit(type.element)
  }
  for (const type of types) emitInOrder(type)
  return [...ordered]
}

function constant({ name, value }: Constant): string {
  if (typeof value === 'string') return formatAssignment(`export const ${name} =`, quoted(value))
  const isSafe = value <= BigInt(Number.MAX_SAFE_INTEGER) && value >= BigInt(Number.MIN_SAFE_INTEGER)
  return `export const ${name} = ${value}${isSafe ? '' : 'n'}\n`
}

function emitType(type: NamedType, scope: FileScope): string {
  const name = scope.names.type(type)
  const { body } = type
  switch (body.kind) {
    case 'alias':
      return `export type ${name} = ${scope.typeText(body.type)}\n`
    case 'enum':
      return enumText(name, body)
    case 'struct':
      return structText(name, visibleFields(body.fields, type.isListEntry), scope)
    case 'union':
      return unionType(name, body, scope)
  }
}

function enumText(name: string, { members }: Extract<TypeBody, { kind: 'enum' }>): string {
  const lines = members.map(
    member => `${tsdoc(member.doc, '  ')}  ${memberName(member.name)}: ${member.value},\n`,
  )
  return `export const ${name} = {\n${lines.join('')}} as const\nexport type ${name} = (typeof ${name})[keyof typeof ${name}]\n`
}

function structText(name: string, fields: readonly IdlField[], scope: FileScope): string {
  const forms = scope.names.fields(fields)
  const lines = fields.map(
    field => `${tsdoc(field.doc, '  ')}  readonly ${forms.get(field.name)}: ${scope.typeText(field.type)}\n`,
  )
  return `export interface ${name} {\n${lines.join('')}}\n`
}

function unionType(name: string, body: UnionBody, scope: FileScope): string {
  const text = unionText(body, scope.names)
  const fields = [body.discriminant, ...body.arms.flatMap(({ field }) => field ?? [])]
  const forms = scope.names.fields(fields)
  const all = text.defaultArm === null ? text.arms : [...text.arms, text.defaultArm]
  const hidden = text.isNumber ? [...new Set(text.arms.flatMap(({ field }) => field?.name ?? []))] : []
  const arms = all.map(arm => {
    const properties: Property[] = [{ name: forms.get(body.discriminant.name)!, ...arm.type }]
    if (arm.field !== null)
      properties.push({ name: forms.get(arm.field.name)!, members: [scope.typeText(arm.field.type)] })
    // TypeScript cannot exclude values from `number`, so the default arm declares the fields it lacks.
    if (arm === text.defaultArm)
      for (const other of hidden)
        if (other !== arm.field?.name) properties.push({ name: `${forms.get(other)}?`, members: ['never'] })
    return properties
  })
  return layOut(name, arms)
}

interface Property extends TypeChoice {
  readonly name: string
}

function propertyText({ name, members, excludedFrom }: Property): string {
  const union = members.join(' | ')
  return `readonly ${name}: ${excludedFrom === undefined ? union : `Exclude<${excludedFrom}, ${union}>`}`
}

function layOut(name: string, arms: readonly (readonly Property[])[]): string {
  const flat = arms.map(properties => `{ ${properties.map(propertyText).join('; ')} }`)
  const line = `export type ${name} = ${flat.join(' | ')}\n`
  if (line.length <= WIDTH + 1) return line
  const indented = `  ${flat.join(' | ')}`
  if (arms.length > 1 && indented.length <= WIDTH) return `export type ${name} =\n${indented}\n`
  const lines = arms.map((properties, at) => {
    if (flat[at]!.length + 4 <= WIDTH) return `  | ${flat[at]}\n`
    return `  | {\n${properties.map(one => `      ${wrapProperty(one)}\n`).join('')}    }\n`
  })
  if (arms.length > 1) return `export type ${name} =\n${lines.join('')}`
  return `export type ${name} = {\n${arms[0]!.map(one => `  ${wrapProperty(one, '  ')}\n`).join('')}}\n`
}

/** Wraps a long discriminant property, one value per line. */
function wrapProperty(property: Property, indent = '      '): string {
  const text = propertyText(property)
  if (indent.length + text.length <= WIDTH) return text
  const { name, members, excludedFrom } = property
  const line = `${indent}  ${members.join(' | ')}`
  const fits = line.length <= WIDTH || members.length === 1
  const union = fits ? line : members.map(one => `${indent}  | ${one}`).join('\n')
  if (excludedFrom === undefined) return `readonly ${name}:\n${union}`
  return `readonly ${name}: Exclude<\n${indent}  ${excludedFrom},\n${union}\n${indent}>`
}

/** The doc comment of a type, including those of its arms. */
function typeDoc({ doc, body, isListEntry }: NamedType): string | null {
  const lines = doc === null ? [] : [doc]
  if (isListEntry) lines.push('An entry of a linked list, which is an array here.')
  if (body.kind === 'union') lines.push(...armDocs(body))
  return lines.length === 0 ? null : lines.join('\n')
}

function armDocs({ arms }: UnionBody): string[] {
  return arms.flatMap(({ doc, isDefault, cases }) => {
    if (doc === null) return []
    const when = isDefault ? 'otherwise' : cases.map(({ name, value }) => name ?? value).join(', ')
    return [`- ${when}: ${doc.replaceAll('\n', ' ')}`]
  })
}
