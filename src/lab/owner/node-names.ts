/** The types by which the compiler checks the names of a lab's nodes. */

/** The names of the nodes with these keys. With a range, such as `n1..3`, they are not checked. */
export type NamesOfKeys<Keys extends string> = [Extract<Keys, `${string}..${string}`>] extends [never]
  ? Keys
  : string

/** A node's name as an argument. A literal must be one of `Names`. A name that is computed at run time is accepted. */
export type LabNodeName<Names extends string, Given extends string> =
  Names | (Record<never, never> extends Record<Given, true> ? Given : never)
