import { headlineOf, messagesOf, TITLES } from './messages.ts';
import { TIMEOUT_MS, variable, type Environment, type Send } from './services.ts';

/** Sends the changes of a night as one e-mail in plain text. No header contains text from nodes. */
export function email(env: Environment): Send {
  const url = variable(
    env,
    'SMTP_URL',
    /^smtps?:\/\//,
    'smtps://USER:PASSWORD@HOST, with special characters percent-encoded',
  );
  const to = variable(env, 'MAIL_TO', /^.+@.+$/, 'addresses, separated by commas');
  const { username, hostname } = new URL(url);
  const user = username.replace('%40', '@');
  const from = env['MAIL_FROM'] || (user.includes('@') ? user : (to.split(',')[0] as string));
  return async (notices) => {
    const messages = messagesOf(notices);
    if (messages.length === 0) return;
    const { createTransport } = await import('nodemailer');
    await createTransport({
      url,
      // A password never leaves this machine unencrypted.
      requireTLS: username !== '' && !['127.0.0.1', 'localhost'].includes(hostname),
      connectionTimeout: TIMEOUT_MS,
      socketTimeout: TIMEOUT_MS,
    }).sendMail({
      from,
      to,
      subject: `Labrys: ${headlineOf(messages)}`,
      text: messages
        .map(({ kind, text, report }) => `${TITLES[kind]}\n${text}\nreport     ${report}\n`)
        .join('\n'),
      // Automatic replies ignore it (RFC 3834).
      headers: { 'Auto-Submitted': 'auto-generated' },
    });
  };
}
