/** Lines of comma-separated values. @see RFC 4180 */

/** Null and undefined give an empty field, which R and pandas read as a missing value. */
export type CsvValue = string | number | boolean | null | undefined

function fieldOf(value: CsvValue): string {
  const text = String(value ?? '')
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}

/** @returns one record, with its line end */
export const csvLine = (values: readonly CsvValue[]): string => `${values.map(fieldOf).join(',')}\n`
