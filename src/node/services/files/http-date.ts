/** Parses HTTP dates in the three formats that a recipient must accept (RFC 9110 §5.6.7). All are in GMT. */

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']
const DAY = '(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)'
const MONTH = `(?<month>${MONTHS.join('|')})`
const TIME = '(?<hour>[01]\\d|2[0-3]):(?<minute>[0-5]\\d):(?<second>[0-5]\\d|60)'

const FORMS = [
  // Sun, 06 Nov 1994 08:49:37 GMT
  new RegExp(`^${DAY}, (?<day>\\d\\d) ${MONTH} (?<year>\\d{4}) ${TIME} GMT$`),
  // Sunday, 06-Nov-94 08:49:37 GMT
  new RegExp(
    `^(?:Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day, (?<day>\\d\\d)-${MONTH}-(?<year>\\d\\d) ${TIME} GMT$`,
  ),
  // Sun Nov  6 08:49:37 1994
  new RegExp(`^${DAY} ${MONTH} (?<day>[ \\d]\\d) ${TIME} (?<year>\\d{4})$`),
]

/**
 * Parses a date.
 * @param nowMs - the current time, to interpret two-digit years
 * @returns milliseconds since 1970; null if the date is invalid
 */
export function readHttpDate(text: string, nowMs: number): number | null {
  for (const form of FORMS) {
    const found = form.exec(text)?.groups
    if (found === undefined) continue
    const [day, hour, minute, second] = ['day', 'hour', 'minute', 'second'].map(name => Number(found[name]))
    const year = fullYear(found['year']!, nowMs)
    const ms = Date.UTC(year, MONTHS.indexOf(found['month']!), day, hour, minute, second)
    // Reject dates that roll over, such as 31 November.
    return new Date(Date.UTC(year, MONTHS.indexOf(found['month']!), day)).getUTCDate() === day ? ms : null
  }
  return null
}

/** Expands a two-digit year. One that would be more than 50 years ahead belongs to the previous century. */
function fullYear(digits: string, nowMs: number): number {
  if (digits.length === 4) return Number(digits)
  const now = new Date(nowMs).getUTCFullYear()
  const year = now - (now % 100) + Number(digits)
  return year > now + 50 ? year - 100 : year
}
