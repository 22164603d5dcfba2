import type { ChooseForm } from '../client.ts';
import { seeded, type Random } from '../random.ts';

/**
 * Implements {@link Call.form} for one call.
 *
 * @param enabled the forms that the test has enabled
 * @param seed determines the choices
 * @param onChosen called with the name of each form that is chosen instead of the usual one
 */
export function formChooser(
  enabled: readonly string[] = [],
  seed = 0,
  onChosen: (name: string) => void = () => {},
): ChooseForm {
  let random: Random | undefined;
  return <T>(forms: Readonly<Record<string, T | undefined>>): T => {
    const [usual = '', ...others] = Object.keys(forms);
    if (forms[usual] === undefined)
      throw new TypeError('the first form that is passed to form() is undefined');
    const candidates = others.filter((name) => forms[name] !== undefined && enabled.includes(name));
    const name = (random ??= seeded(seed).fork('forms')).pick([usual, ...candidates]);
    if (name !== usual) onChosen(name);
    return forms[name] as T;
  };
}

/** Always chooses the usual form. */
export const usualForm: ChooseForm = formChooser();
