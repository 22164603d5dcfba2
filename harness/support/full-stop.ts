/** Ends a text with a full stop, unless it is empty or has final punctuation already, as the message of an error may. */
export const withFullStop = (text: string): string =>
  text === '' || /[.!?]$/.test(text) ? text : `${text}.`;
