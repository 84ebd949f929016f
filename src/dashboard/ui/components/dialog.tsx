import { signal } from '@preact/signals';
import { CircleCheck } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { useAction } from '../data/use-async.ts';
import { FailureNotice } from './states.tsx';

interface ModalProps {
  readonly label: string;
  readonly class?: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** A native modal dialog, which traps the focus and closes on Escape. */
export function Modal({ label, class: name, onClose, children }: ModalProps) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const opener = document.activeElement;
    ref.current?.showModal();
    return () => {
      if (opener instanceof HTMLElement) queueMicrotask(() => opener.focus());
    };
  }, []);
  return (
    <dialog
      ref={ref}
      class={name}
      aria-label={label}
      onClose={onClose}
      onMouseDown={({ target }) => target === ref.current && onClose()}
    >
      {children}
    </dialog>
  );
}

interface ConfirmProps {
  readonly title: string;
  /** The text of the button. */
  readonly confirm: string;
  readonly danger?: boolean;
  readonly disabled?: boolean;
  readonly namespace?: string;
  /** Resolves with the message for a toast. */
  readonly action: () => Promise<string>;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

export function ConfirmDialog({
  title,
  confirm,
  danger,
  disabled,
  namespace,
  action,
  onClose,
  children,
}: ConfirmProps) {
  const { busy, failure, run } = useAction();
  const submit = (event: Event) => {
    event.preventDefault();
    run(async () => {
      showToast(await action());
      onClose();
    });
  };
  return (
    <Modal label={title} onClose={onClose}>
      <form class="dialog-body" onSubmit={submit}>
        <h2>{title}</h2>
        {children}
        <FailureNotice failure={failure} namespace={namespace} />
        <div class="row end">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button type="submit" class={danger ? 'danger' : 'primary'} disabled={busy || disabled}>
            {confirm}
          </button>
        </div>
      </form>
    </Modal>
  );
}

const toast = signal('');
let timer: number | undefined;

export function showToast(message: string): void {
  toast.value = message;
  clearTimeout(timer);
  timer = setTimeout(() => {
    toast.value = '';
  }, 5000);
}

export const Toast = () => (
  <div role="status">
    {toast.value && (
      <div class="toast">
        <CircleCheck size={16} /> {toast.value}
      </div>
    )}
  </div>
);
