- name: Wait until all voters are healthy
  ansible.builtin.uri:
    url: http://127.0.0.1:8500/v1/operator/autopilot/health
    use_proxy: false
  register: roster_health
  until: roster_health is succeeded
  retries: "{{ roster_wait }}"
  delay: 1
