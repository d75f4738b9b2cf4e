/** Header and trailer fields of the response to POST /capture. */

/** Header: the number of the capture, for `/capture/stop`. */
export const CAPTURE_ID_HEADER = 'putnext-capture'
/** Trailer: the capture's totals, as JSON. */
export const CAPTURE_TOTALS_TRAILER = 'putnext-capture-totals'
