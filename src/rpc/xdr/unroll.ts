/**
 * A table as straight code. One loop for all tables makes every access to a field a look-up by name, which costs some
 * 30 ns a field more than code in which V8 sees one shape. The code calls the same functions as the loop does, in the
 * same order. Only the table's field names and cases get into its text, never data from a message.
 */
import type { XdrCodec, XdrField, XdrFields, XdrLayout } from './field.ts'

/** @returns null if the table has to stay with the loop */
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
    // Node runs with --disallow-code-generation-from-strings.
    if (error instanceof EvalError) return null
    throw error
  }
}
