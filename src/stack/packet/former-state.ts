/**
 * The type of `former` in the `open` of a packet module.
 *
 * TypeScript types a function's parameters before it infers from the result. If `former` were plainly `S`, its use
 * would settle `S` too early. So it has a type parameter of its own, whose default sees `S` only if that is known.
 */
// biome-ignore-all lint/suspicious/noExplicitAny: a state that is still being inferred has no type yet

/** An older version may have had more members, so those read as `any`. */
export type FormerPacketState<S> = [S] extends [undefined]
  ? any
  : unknown extends S
    ? any
    : (S extends object ? S & Record<string, any> : S) | undefined
