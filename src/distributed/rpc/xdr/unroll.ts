/**
 * Generates straight-line code for a table. The generic loop looks up each field by name, which costs about 30 ns more
 * per field than code in which V8 sees one shape. The generated code makes the same checks as the loop, in the same
 * order. It contains only the table's field names and cases, never data from a message.
 */
import type { XdrCodec, XdrField, XdrFields, XdrInner, XdrLayout } from './field.ts'

/**
 * Bodies of a field's `put` and `get` that call the inner codec `of` themselves. The methods of the encoder and the
 * decoder call the codecs of all types from one place, so V8 cannot inline any of them there.
 */
const NESTED = {
  put: `
    if (value === null || value === undefined) return put(xdr, name, value)
    BEFORE
    xdr.enter(name)
    of.encode(xdr, value)
    xdr.path.leave()`,
  get: `
    xdr.enter(name)
    const value = of.decode(xdr)
    xdr.path.leave()
    return value`,
}
const INNER: Readonly<Record<XdrInner['form'], typeof NESTED>> = {
  nested: { put: NESTED.put.replace('BEFORE', ''), get: NESTED.get },
  optional: {
    put: NESTED.put.replace('BEFORE', 'xdr.putBool(name, true)'),
    get: `if (!xdr.bool(name)) return null ${NESTED.get}`,
  },
  array: {
    put: `
      xdr.enterArray(name, value, max)
      for (let i = 0; i < value.length; i++) {
        const element = value[i]
        xdr.path.element(i)
        if (element === null || element === undefined) xdr.putElement(element, of)
        else of.encode(xdr, element)
      }
      xdr.path.leave()`,
    get: `
      const count = xdr.enterArray(name, max)
      const values = new Array(count)
      for (let i = 0; i < count; i++) {
        xdr.path.element(i)
        values[i] = of.decode(xdr)
      }
      xdr.path.leave()
      return values`,
  },
}

/** Source of an expression with the `put` and `get` of the field at this index. */
function accessorSource({ inner }: XdrField, at: number): string {
  if (inner === null) return `fields[${at}]`
  const { put, get } = INNER[inner.form]
  return `(({ put, inner: { of, max } }) => ({
    put: (xdr, name, value) => { ${put} },
    get: (xdr, name) => { ${get} },
  }))(fields[${at}])`
}

/** @returns null if no code can be generated, so that the table keeps using the generic loop */
export function unroll({ fields, arms, defaultArm }: XdrLayout): XdrCodec<XdrFields> | null {
  const all = [...fields, ...(arms?.values() ?? []), defaultArm].filter(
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
    const emitSwitch = (tag: string, then: (arm: XdrField | null) => string, refuse: string): string => `
      switch (${tag}) {
        ${[...arms].map(([value, arm]) => `case ${value}: ${then(arm)}`).join('\n')}
        default: ${defaultArm === undefined ? refuse : then(defaultArm)}
      }`
    encode += emitSwitch(
      `value[${name}]`,
      arm => `${arm === null ? '' : put(arm)} break`,
      `xdr.refuseDiscriminant(${name}, value[${name}])`,
    )
    decode = `const chosen = ${get(fields[0]!)}`
    decode += emitSwitch(
      'chosen',
      arm => `return { ${name}: chosen, ${arm === null ? '' : property(arm)} }`,
      `xdr.failDiscriminant(${name}, Number(chosen))`,
    )
  }
  const source = `
    ${all.map((field, at) => `const { put: put${at}, get: get${at} } = ${accessorSource(field, at)};`).join('\n')}
    return { encode(xdr, value) { ${encode} }, decode(xdr) { ${decode} } }`
  try {
    return new Function('fields', source)(all)
  } catch (error) {
    // An EvalError means that Node was started with --disallow-code-generation-from-strings.
    if (error instanceof EvalError) return null
    throw error
  }
}
