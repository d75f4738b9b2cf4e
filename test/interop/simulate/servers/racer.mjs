/** A client of PostgreSQL that keeps its connection, so that its statements reach the server without a delay. */
import { connect } from './bank.mjs'

const client = await connect()

/** @returns the number of rows, or the error's code */
export const send = text =>
  client.query(text).then(
    result => [result].flat().at(-1).rowCount ?? 0,
    error => error.code,
  )

/** Repeats a statement until it changes no row. @returns the number of changed rows */
export async function drain(text) {
  let total = 0
  for (let count = 1; count > 0; total += count) count = (await client.query(text)).rowCount
  return total
}
