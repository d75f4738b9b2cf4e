/**
 * Generates straight-line code for a table. The generic loop looks up each field by name, which costs about 30 ns more
 * per field than code in which V8 sees one shape. The generated code calls the same functions as the loop, in the same
 * order. It contains only the table's field names and cases, never data from a message.
 */
import type { XdrCodec, XdrField, XdrFields, XdrLayout } from './field.ts'

/** @returns null if no code can be generated, so that the table keeps using the generic loop */
export function unroll({ fields, arms, rest }: XdrLayout): XdrCodec<XdrFields> | null {
  const all = [...fields, ...(arms?.values() ?? []), rest].filter(
    field => field !== null && field !== undefined,
  )
  // In an object literal this name sets the prototype.
  if (all.some(({ name }) => name === '__proto__')) return null
  const index = new Map(all.map((field, at) => [field, at]))
  const key = ({ name }: XdrField): string => JSON.stringify(name)
  const put = (field: XdrField): string => `put${index.get(field)}(xdr, ${key(field)}, value[${key(field)}]);`
  const get = (field: XdrField): string => `get${index.get(field)}(xdr, ${key(field)})`
  const property = (field: XdrField): string => `${key(field)}: ${get(field)},`

  let encode = fields.map(put).join('\n')
  let decode = `return { ${fields.map(property).join('\n')} }`
  if (arms !== null) {
    const name = key(fields[0]!)
    const choose = (chosen: string, then: (arm: XdrField | null) => string, refuse: string): string => `
      switch (${chosen}) {
        ${[...arms].map(([value, arm]) => `case ${value}: ${then(arm)}`).join('\n')}
        default: ${rest === undefined ? refuse : then(rest)}
      }`
    encode += choose(
      `value[${name}]`,
      arm => `${arm === null ? '' : put(arm)} break`,
      `xdr.refuseDiscriminant(${name}, value[${name}])`,
    )
    decode = `const chosen = ${get(fields[0]!)}`
    decode += choose(
      'chosen',
      arm => `return { ${name}: chosen, ${arm === null ? '' : property(arm)} }`,
      `xdr.failDiscriminant(${name}, Number(chosen))`,
    )
  }
  const source = `
    ${all.map((_, at) => `const { put: put${at}, get: get${at} } = fields[${at}]`).join('\n')}
    return { encode(xdr, value) { ${encode} }, decode(xdr) { ${decode} } }`
  try {
    return new Function('fields', source)(all)
  } catch (error) {
    // An EvalError means that Node was started with --disallow-code-generation-from-strings.
    if (error instanceof EvalError) return null
    throw error
  }
}
